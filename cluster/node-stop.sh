#!/usr/bin/env bash
# Usage: node-stop.sh [--wipe|--cleanup]
# Stops the node's daemons and containers, then the control plane.
#   --wipe       also deletes the data, the volumes and the bridge
#   --cleanup    only cleans up after a crashed run (containers, mounts, network namespaces and firewall chains)
. "$(dirname "$0")/env.sh"
require_root
mode=${1:-}
case $mode in '' | --wipe | --cleanup) ;; *) die "unknown option $mode";; esac
dir=$(cluster_dir "$node_cluster")
mkdir -p "$dir/run"
if [ "$mode" != --cleanup ]; then "$here/node-join.sh" --power-off {2..9}; fi
if [ "$mode" = --wipe ]; then action=wipe; else action=stop; fi
"$here/ceph.sh" $action
"$here/s3.sh" $action
"$here/mysql.sh" $action
ip link delete "$lan" 2>/dev/null || true
ip netns delete oso-external 2>/dev/null || true   # created by gateway.sh
ip netns delete oso-outside 2>/dev/null || true   # created by physical-network.sh
ip netns delete oso-instance 2>/dev/null || true   # created by test/e2e/guest/uplinks.test.ts
rm -rf /etc/netns/oso-external
stop_daemons 15 cert-manager gateway policies kubelet kube-proxy coredns
# Remove the firewall rules from policies.sh. Otherwise, they would block new Pods that reuse the same IP addresses.
if iptables -S FORWARD 2>/dev/null | grep KUBE-ROUTER >/dev/null; then
  iptables-save -t filter | grep -vE 'KUBE-(ROUTER|POD-FW|NWPLCY)-' | iptables-restore -T filter
  for set in $(ipset list -n | grep -E '^(inet6:)?KUBE-(SRC|DST)-'); do ipset destroy "$set"; done
fi

# Identify this node's containers by the dedicated runc state directory, and its shims by the containerd socket.
runc_root=$containerd_run/runc/k8s.io
if [ -d "$runc_root" ]; then
  for state in "$runc_root"/*/; do
    [ -d "$state" ] || continue
    timeout 10 runc --root "$runc_root" kill --all "$(basename "$state")" KILL 2>/dev/null || true
  done
fi
ctr() { timeout 20 /usr/bin/ctr -a "$containerd_sock" -n k8s.io "$@" 2>/dev/null; }
if is_running "$dir/run/containerd.pid"; then
  for task in $(ctr task ls -q); do ctr task rm -f "$task" >/dev/null || true; done
  # shellcheck disable=SC2046
  set -- $(ctr container ls -q); [ $# = 0 ] || ctr container rm "$@" || true
fi
stop_daemons 15 containerd
for proc in /proc/[0-9]*; do   # by design, shims keep running after containerd exits
  [ "$proc/ns/pid" -ef /proc/self/ns/pid ] || continue   # a node of run-isolated.sh has the same socket path
  mapfile -d '' -t argv 2>/dev/null <"$proc/cmdline" || continue
  if [[ "${argv[0]:-}" == *containerd-shim-runc-v2 && " ${argv[*]} " == *" $containerd_sock "* ]]; then kill -9 "${proc#/proc/}" 2>/dev/null || true; fi
done
awk -v a="$node_home/" -v b="$containerd_run/" 'index($2, a) == 1 || index($2, b) == 1 {print $2}' /proc/mounts | sort -r | while read -r mount; do
  umount "$mount" 2>/dev/null || umount -l "$mount" 2>/dev/null || true
done
for address in "$containerd_run"/io.containerd.runtime.v2.task/k8s.io/*/address; do   # the shim sockets are outside $containerd_run
  [ ! -f "$address" ] || rm -f "$(sed 's|^unix://||' "$address")"
done
rm -rf "$containerd_run" "$node_home/kubelet"
if [ -d "$node_home/ipam" ]; then   # delete the CNI network namespaces that contain no processes
  for netns in /run/netns/cni-*; do
    [ -e "$netns" ] || continue
    if [ -z "$(ip netns pids "$(basename "$netns")" 2>/dev/null)" ]; then ip netns delete "$(basename "$netns")" || true; fi
  done
  rm -rf "$node_home/ipam"
fi
find /var/log/containers -type l -lname "$node_home/*" -delete 2>/dev/null || true
# Instances run outside the cgroups of their Pod, so that they survive its deletion.
for group in /sys/fs/cgroup/{,*/}{openstack-libvirt,machine}; do
  [ ! -d "$group" ] || grep -rh --include=cgroup.procs . "$group" | xargs -r kill -9 2>/dev/null || true
done
if [ -d /run/systemd/system ]; then systemctl stop 'openstack-guest-shutdown-*.scope' || true; fi
# A reboot would clear these files. The next libvirtd would kill the recorded PIDs, which other processes may have by then.
if [ /var/lib/libvirt -ef "$node_home/host/var/lib/libvirt" ]; then rm -rf /run/libvirt/qemu/instance-*.{xml,pid} /run/libvirt/secret-store; fi
deadline=$((SECONDS + 2))
for group in /sys/fs/cgroup/{,*/}{kubepods,node[2-9],openstack-libvirt,machine}; do
  while [ -d "$group" ]; do   # a recently killed process can still hold its cgroup; a leftover empty cgroup is harmless
    find "$group" -depth -type d -exec rmdir {} \; 2>/dev/null || true
    if [ -d "$group" ] && [ $SECONDS -lt $deadline ]; then sleep 0.1; else break; fi
  done
done
for path in "${node_state_paths[@]}"; do
  if [ "$path" -ef "$node_home/host$path" ]; then umount -l "$path"; fi
done
if [ -x "$bin/kube-proxy" ]; then timeout 30 "$bin/kube-proxy" --cleanup >/dev/null 2>&1 || true; fi
for iptables in iptables ip6tables; do   # chains created by the kubelet
  "$iptables" -D INPUT -j KUBE-FIREWALL || true; "$iptables" -D OUTPUT -j KUBE-FIREWALL || true
  for table in filter mangle nat; do for chain in KUBE-FIREWALL KUBE-KUBELET-CANARY KUBE-IPTABLES-HINT; do
    if "$iptables" -t $table -F $chain; then "$iptables" -t $table -X $chain || true; fi
  done; done
done 2>/dev/null
[ "$mode" != --cleanup ] || exit 0
if [ "$mode" = --wipe ]; then
  "$here/stop.sh" --name "$node_cluster" --wipe
  # Deleting the directory itself would unmount the data of each running server.sh.
  rm -rf "${node_home:?}"/* "$node_home"-[2-9]
  ip link delete "$bridge" 2>/dev/null || true
  log_step "emptied $node_home and removed the bridge $bridge"
else
  "$here/stop.sh" --name "$node_cluster"
fi
