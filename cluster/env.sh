# shellcheck shell=bash disable=SC2034,SC2154
# Shared settings and helper functions for the scripts in this directory. Sourcing this file starts no processes.
set -euo pipefail
here=${here:-$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)}
oso_home=${XDG_CACHE_HOME:-$HOME/.cache}/openstack-operator   # all persistent state, outside the repository
bin=$oso_home/bin
clusters=$oso_home/clusters                                   # one directory per cluster
node_cluster=node                                             # the cluster that uses this host as its node

# Node 1 is this host, which also runs the control plane. Nodes added by node-join.sh run in isolated namespaces.
# Each node has its own bridge and Pod CIDR. Its kubelet and DNS server listen on the bridge address. The API server
# listens on the bridge address of node 1.
bridge=oso0
node_number=${NODE_NUMBER:-1}
node_name=node$node_number
node_ip=10.88.$((node_number - 1)).1
pod_cidr=${node_ip%.*}.0/24
pods_cidr=10.88.0.0/16
lan=osolan                                                    # bridge that connects the nodes (10.89.0.NUMBER)
service_cidr=10.96.0.0/16
service_ip=10.96.0.1                                          # the Service of the API server
node_ipv4=$node_ip node_ipv6=fd00:88::1
# IP_FAMILIES selects the families of the real node, with the primary one first. Lists are separated by commas.
case ${IP_FAMILIES:=IPv4} in
  IPv4) node_ips=$node_ip;;
  IPv6) node_ips=$node_ipv6 pod_cidr=fd00:88::/64 service_cidr=fd00:96::/112;;
  IPv6,IPv4) node_ips=$node_ipv6,$node_ip pod_cidr=fd00:88::/64,$pod_cidr service_cidr=fd00:96::/112,$service_cidr;;
  IPv4,IPv6) node_ips=$node_ip,$node_ipv6 pod_cidr+=,fd00:88::/64 service_cidr+=,fd00:96::/112;;
  *) echo "error: IP_FAMILIES must be IPv4, IPv6, IPv4,IPv6 or IPv6,IPv4" >&2; exit 1;;
esac
[ "$IP_FAMILIES" = IPv4 ] || pods_cidr=$pod_cidr
[[ $IP_FAMILIES = IPv4* ]] || node_ip=$node_ipv6 service_ip=fd00:96::1
node_home=$oso_home/node                                      # the node's containers, volumes and configuration
node_daemons=$clusters/$node_cluster                          # PID files and logs of the node's daemons
[ "$node_number" = 1 ] || { node_home+=-$node_number; node_daemons=$node_home/daemons; }
# The host directories in which node agents store their state. Each node has its own copy in $node_home/host.
node_state_paths=(/var/lib/nova /var/lib/libvirt /var/lib/openvswitch)
containerd_run=/run/openstack-operator
containerd_sock=$containerd_run/containerd.sock
image_home=$oso_home/images
test_images=${TEST_IMAGES:-kolla}                             # `dockerfiles` selects the images of images/dockerfiles.sh
# Each Go tool pins its own version of the Kubernetes client, which takes minutes to compile with optimizations.
unoptimized_client='k8s.io/...=-N -l -dwarf=false'
# The Go compiler and the Kubernetes daemons spend much of their CPU time on garbage collection. Let them use more memory.
export GOGC=${GOGC:-400} GOMEMLIMIT=${GOMEMLIMIT:-3GiB}
export PATH=$bin:$PATH

start_time=${EPOCHREALTIME/,/.}
elapsed() { awk -v a="${EPOCHREALTIME/,/.}" -v b="$start_time" 'BEGIN{printf "%.1f", a-b}'; }
log_step() { printf '+%6s s  %s\n' "$(elapsed)" "$*"; }
die() { echo "error: $*" >&2; exit 1; }
require_root() { [ "$(id -u)" = 0 ] || die "$(basename "$0") must be run as root"; }
print_log_tail() { [ ! -f "$1" ] || { echo "--- last lines of $1" >&2; tail -n "${2:-25}" "$1" >&2; }; }

# add_bridge NAME ADDRESS: creates a bridge with an IPv4 /24 address, unless it exists. The MAC address is fixed, because
# a bridge otherwise takes that of one port. Removing that port would cut off the others until their ARP entries expire.
add_bridge() {
  local a b c d
  IFS=. read -r a b c d <<<"$2"
  ip link show "$1" >/dev/null 2>&1 || ip link add "$1" type bridge
  ip link set "$1" address "$(printf '02:00:%02x:%02x:%02x:%02x' "$a" "$b" "$c" "$d")" up
  ip addr replace "$2/24" dev "$1"
}

# cluster_dir NAME: validates the name and prints the state directory of the cluster.
cluster_dir() {
  [[ $1 =~ ^[a-z0-9][-a-z0-9]{0,30}$ ]] || die "the cluster name must consist of lowercase letters, digits and '-': '$1'"
  echo "$clusters/$1"
}

# copy_images HOME: gives another node the images of node 1. The layers are read-only, so hard links share them.
copy_images() {
  local copy=$1/containerd.new deadline=$((SECONDS + 120))
  # The copy fails if a container is created or removed concurrently, so retry it.
  until rm -rf "$copy"; cp -al "$node_home/containerd" "$copy" 2>/dev/null; do
    [ $SECONDS -lt $deadline ] || die "could not copy $node_home/containerd because it keeps changing"; sleep 1
  done
  find "$copy" -maxdepth 2 -name '*.db' -printf '%P\0' | (cd "$node_home/containerd" && xargs -0 cp --parents --remove-destination -t "$copy")
  mv "$copy" "$1/containerd"
}

# module_dir TOOL MODULE: prints the source directory of a Go module that go/TOOL depends on.
module_dir() (
  for go in "$oso_home"/go-*/bin; do [ ! -d "$go" ] || PATH=$go:$PATH; done
  cd "$here/go/$1" && go mod download -json "$2" | jq -r .Dir
)

# go_build FLAG... PACKAGE: builds a static binary without debugging information.
go_build() { CGO_ENABLED=0 go build -trimpath -gcflags all=-dwarf=false "$@"; }

# A PID file contains "PID START_TIME". The start time detects a PID that the kernel has reused for another process.
process_start_time() { awk '{sub(/^.*\) /, ""); print $20}' "/proc/$1/stat" 2>/dev/null; }
is_running() { # PID_FILE
  local pid started
  [ -f "$1" ] && read -r pid started <"$1" && [ -n "$started" ] && [ "$(process_start_time "$pid")" = "$started" ] && ! is_zombie "$pid"
}
is_zombie() { grep -q '^State:.Z' "/proc/$1/status" 2>/dev/null; }

# spawn NAME COMMAND...: starts a daemon unless it is already running. Writes to $dir/run and $dir/log.
spawn() {
  local name=$1 pid; shift
  mkdir -p "$dir/run" "$dir/log"
  if is_running "$dir/run/$name.pid"; then return; fi
  setsid nohup "$@" >"$dir/log/$name.log" 2>&1 </dev/null 9>&- &
  pid=$!
  echo "$pid $(process_start_time "$pid")" >"$dir/run/$name.pid"
}

# wait_for SECONDS DESCRIPTION DAEMON COMMAND...: retries the command until it succeeds.
# If the daemon exits or the timeout expires, prints the daemon's log and exits with an error.
wait_for() {
  local seconds=$1 description=$2 daemon=$3 deadline; shift 3
  deadline=$((SECONDS + seconds))
  until "$@" >/dev/null 2>&1; do
    if [ -n "$daemon" ] && [ -f "$dir/run/$daemon.pid" ] && ! is_running "$dir/run/$daemon.pid"; then
      print_log_tail "$dir/log/$daemon.log"; die "$daemon exited while waiting for: $description"
    fi
    if [ "$SECONDS" -ge "$deadline" ]; then
      [ -z "$daemon" ] || print_log_tail "$dir/log/$daemon.log"
      die "timed out after $seconds s waiting for: $description (command: $*)"
    fi
    sleep 0.05
  done
  log_step "$description"
}

# stop_daemons GRACE_SECONDS NAME...: sends SIGTERM to all the daemons, then SIGKILL to any that outlast the grace period.
stop_daemons() {
  local grace=$1 name file pid signaled=() deadline; shift
  for name in "$@"; do
    file=$dir/run/$name.pid
    if is_running "$file"; then read -r pid _ <"$file"; kill "$pid" 2>/dev/null || true; signaled+=("$name"); fi
  done
  deadline=$((SECONDS + grace))
  for name in "${signaled[@]}"; do
    file=$dir/run/$name.pid
    while is_running "$file" && [ "$SECONDS" -lt "$deadline" ]; do sleep 0.05; done
    if is_running "$file"; then
      read -r pid _ <"$file"; kill -9 "$pid" 2>/dev/null || true
      while is_running "$file"; do sleep 0.05; done
    fi
    log_step "stopped $name"
  done
  for name in "$@"; do rm -f "$dir/run/$name.pid"; done
}
