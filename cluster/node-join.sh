#!/usr/bin/env bash
# Usage: node-join.sh [--power-off] NUMBER...
# Adds isolated nodes, numbered 2 to 9, to the cluster `node`. Run it again to restart stopped nodes.
# --power-off simulates a power failure: it kills all processes on the nodes and keeps their data.
# To disconnect node 2 from the network, run `ip link set osolan2 down`.
. "$(dirname "$0")/env.sh"
require_root
[ "${1:-}" = --power-off ] || [ "$IP_FAMILIES" = IPv4 ] || die "additional nodes require IP_FAMILIES=IPv4"
run_node() {   # runs inside the node's namespaces
  until ip link show eth0 >/dev/null 2>&1; do sleep 0.05; done
  ip addr add "10.89.0.$node_number/24" dev eth0; ip link set eth0 up
  ip route add default via 10.89.0.1
  for peer in {1..9}; do [ "$peer" = "$node_number" ] || ip route add "10.88.$((peer - 1)).0/24" via "10.89.0.$peer"; done
  add_bridge "$bridge" "$node_ip"
  mount --make-rshared /run
  [ ! -d /var/lib/kubelet ] || mount -t tmpfs tmpfs /var/lib/kubelet
  rm -rf "${node_home:?}"/{ipam,daemons/run}
  "$here/node-daemons.sh"
  sleep infinity & wait   # as PID 1, also reap orphaned processes
}
case ${1:-} in
  --inside) run_node; exit;;
  --power-off) off=true; shift;;
  *) off=false;;
esac
dir=$(cluster_dir "$node_cluster")
for number in "$@"; do
  [[ $number =~ ^[2-9]$ ]] || die "the node number must be between 2 and 9: '$number'"
  if $off; then stop_daemons 0 "node$number"; fi
done
! $off || exit 0
is_running "$dir/run/kubelet.pid" || die "the node is not running: run node-start.sh first"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
add_bridge "$lan" 10.89.0.1
for number in "$@"; do
  is_running "$dir/run/node$number.pid" && continue
  home=$node_home-$number
  mkdir -p "$home"
  # Each node would need minutes to import a new service image. A new copy takes seconds.
  for marker in "$node_home"/containerd/.loaded-*; do
    [[ $marker == */.loaded-operator-* || -f $home/containerd/${marker##*/} ]] || rm -rf "$home/containerd"
  done
  [ -d "$home/containerd" ] || copy_images "$home"
  NODE_NUMBER=$number spawn "node$number" "$here/run-isolated.sh" "node$number" "$here/node-join.sh" --inside
  read -r pid _ <"$dir/run/node$number.pid"
  until child=$(pgrep -P "$pid") && net=$(readlink "/proc/$child/ns/net") && [ "$net" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.05; done
  ip link delete "$lan$number" 2>/dev/null || true
  ip link add "$lan$number" master "$lan" up type veth peer name eth0 netns "$child"
  ip route replace "10.88.$((number - 1)).0/24" via "10.89.0.$number"
done
for number in "$@"; do
  is_node_ready() { kubectl get node "node$number" -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}' | grep -x True >/dev/null; }
  wait_for 180 "node$number Ready" "node$number" is_node_ready
  NODE_NUMBER=$number "$here/volumes.sh" 8
done
