#!/usr/bin/env bash
# Usage: server.sh [--name NAME] start [--no-images] | exec COMMAND... | power-off | wipe
# Simulates a server with a one-node cluster: runs node-start.sh in separate namespaces, with separate data. Requires root.
# The server has no connection to this host. Its interface eth0 (198.51.100.10) leads only to its default gateway and name
# server (198.51.100.1), which is in the network namespace `outside` of the server.
#   exec       runs a command on the server, in the current directory, with KUBECONFIG and kubectl
#   power-off  kills all processes and keeps the data, so that `start` simulates a reboot
. "$(dirname "$0")/env.sh"
require_root
name=default
if [ "${1:-}" = --name ]; then name=$2; shift 2; fi
dir=$(cluster_dir "server-$name")
kubeconfig=$clusters/$node_cluster/kubeconfigs/admin.kubeconfig

boot() {   # runs inside the server's namespaces
  ip netns add outside
  ip link add eth0 up type veth peer name eth0 netns outside
  ip addr add 198.51.100.10/24 dev eth0
  ip -n outside addr add 198.51.100.1/24 dev eth0
  ip -n outside link set eth0 up
  ip -n outside route add "$pod_cidr" via 198.51.100.10
  ip route add default via 198.51.100.1
  echo 'nameserver 198.51.100.1' >/run/resolv.conf
  printf '127.0.0.1 localhost\n198.51.100.10 %s\n' "$(hostname)" >/run/hosts
  for file in resolv.conf hosts; do mount --bind "/run/$file" "/etc/$file"; done
  mount --make-rshared /run
  [ ! -d /var/lib/kubelet ] || mount -t tmpfs tmpfs /var/lib/kubelet
  mount --bind "$dir/node" "$node_home"
  mount --bind "$dir/clusters" "$clusters"
  "$here/node-start.sh" "$@"
  # Like a physical interface, the bridge with the address of the node needs a carrier even without Pods.
  ip link add carrier0 master "$bridge" up type veth peer name carrier1
  ip link set carrier1 up
  touch /run/booted
  sleep infinity & wait   # as PID 1, also reap orphaned processes
}

run_inside() {
  local pid
  is_running "$dir/run/server.pid" || die "the server is not running: run server.sh start first"
  read -r pid _ <"$dir/run/server.pid"
  pid=$(pgrep -P "$pid")
  KUBECONFIG=$kubeconfig exec nsenter --target "$pid" --mount --net --uts --pid --wdns="$PWD" "$@"
}
has_booted() { sleep 1; (run_inside test -f /run/booted); }

start() {
  if ! is_running "$dir/run/server.pid"; then
    # The server cannot download anything.
    "$here/deps.sh" node
    "$here/build.sh" cluster node
    if [ "${1:-}" = --no-images ]; then "$here/images/build.sh" --pause; else "$here/images/build.sh" --guest; fi
    mkdir -p "$dir"/{node,clusters} "$node_home"
    [ -d "$dir/node/containerd" ] || ! compgen -G "$node_home/containerd/.loaded-kolla-*" >/dev/null || copy_images "$dir/node"
    spawn server "$here/run-isolated.sh" "server-$name" "$here/server.sh" --name "$name" --inside "$@"
  fi
  wait_for 1800 "server ready" server has_booted
}

command=${1:-}
[ $# = 0 ] || shift
case $command in
  --inside) boot "$@";;
  start) start "$@";;
  exec) run_inside "$@";;
  power-off) stop_daemons 0 server;;
  wipe) stop_daemons 0 server; rm -rf "$dir";;
  *) die "usage: server.sh [--name NAME] start [--no-images] | exec COMMAND... | power-off | wipe";;
esac
