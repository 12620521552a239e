#!/usr/bin/env bash
# node-join.sh NUMBER...  - more real nodes (2 to 9) for the cluster `node`, each as on a machine of its own; again: starts those that are off.
# node-join.sh --off NUMBER...  - as if their power had failed: all that runs there ends at once, and what is on their disks stays.
# `ip link set osolan2 down` cuts the cable of node 2.
. "$(dirname "$0")/env.sh"
need_root
inside() {   # by then of another network
  until ip link show eth0 >/dev/null 2>&1; do sleep 0.05; done
  ip addr add "10.89.0.$node_number/24" dev eth0; ip link set eth0 up
  ip route add default via 10.89.0.1
  for other in {1..9}; do [ "$other" = "$node_number" ] || ip route add "10.88.$((other - 1)).0/24" via "10.89.0.$other"; done
  ip link add "$bridge" type bridge; ip addr add "$node_ip/24" dev "$bridge"; ip link set "$bridge" up
  mkdir -p "$node_home/nova"; mount --bind "$node_home/nova" /var/lib/nova; mount --make-shared /var/lib/nova
  [ ! -d /var/lib/kubelet ] || mount -t tmpfs tmpfs /var/lib/kubelet
  rm -rf "${node_home:?}"/{ipam,daemons/run}
  "$here/node-parts.sh"
  sleep infinity & wait   # and for whatever else ends here
}
case ${1:-} in
  --inside) inside; exit;;
  --off) off=true; shift;;
  *) off=false;;
esac
dir=$(cluster_dir "$node_cluster")
for number in "$@"; do
  [[ $number =~ ^[2-9]$ ]] || die "a node's number is 2 to 9: '$number'"
  if $off; then end 0 "node$number"; fi
done
! $off || exit 0
alive "$dir/run/kubelet.pid" || die "there is no node to join: node-start.sh"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
if ! ip link show "$lan" >/dev/null 2>&1; then
  ip link add "$lan" type bridge; ip addr add 10.89.0.1/24 dev "$lan"; ip link set "$lan" up
fi
for number in "$@"; do
  alive "$dir/run/node$number.pid" && continue
  home=$node_home-$number
  mkdir -p "$home"
  if [ ! -d "$home/containerd" ]; then   # the same layers once more cost nothing: nobody writes to them
    # In one piece only while no container comes or goes there.
    until rm -rf "$home/containerd.new"; cp -al "$node_home/containerd" "$home/containerd.new" 2>/dev/null; do
      [ $SECONDS -lt 120 ] || die "$node_home/containerd never stays as it is"; sleep 1
    done
    find "$home/containerd.new" -maxdepth 2 -name '*.db' -printf '%P\0' | (cd "$node_home/containerd" && xargs -0 cp --parents --remove-destination -t "$home/containerd.new")
    mv "$home/containerd.new" "$home/containerd"
  fi
  NODE_NUMBER=$number spawn "node$number" "$here/apart.sh" "node$number" "$here/node-join.sh" --inside
  read -r pid _ <"$dir/run/node$number.pid"
  until child=$(pgrep -P "$pid") && net=$(readlink "/proc/$child/ns/net") && [ "$net" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.05; done
  ip link delete "$lan$number" 2>/dev/null || true
  ip link add "$lan$number" master "$lan" up type veth peer name eth0 netns "$child"
  ip route replace "10.88.$((number - 1)).0/24" via "10.89.0.$number"
done
for number in "$@"; do
  ready() { kubectl get node "node$number" -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}' | grep -qx True; }
  wait_for 180 "node$number Ready" "node$number" ready
  NODE_NUMBER=$number "$here/volumes.sh" 8
done
