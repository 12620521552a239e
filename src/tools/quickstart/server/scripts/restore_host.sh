#!/bin/sh -e
# Removes what the node agents leave on a node after their Pods have stopped. The arguments are the state directories.
# The Pod has the processes and the network of the node, and its directories below /host.
run=/host/run

# stop_process PID_FILE PATTERN: a PID file can be stale, so the command line must match.
stop_process() {
  pid=$(cat "$1" 2>/dev/null) || return 0
  if [ -z "$pid" ] || ! grep -qsaF -- "$2" "/proc/$pid/cmdline"; then return 0; fi
  kill -KILL "$pid" || true
  while grep -qsaF -- "$2" "/proc/$pid/cmdline"; do sleep 0.2; done
}
stop_process "$run/libvirt/libvirtd.pid" libvirtd
for file in "$run"/libvirt/qemu/*.pid; do stop_process "$file" "guest=$(basename "$file" .pid),"; done
stop_process "$run/libvirt/guest-shutdown.pid" guest_shutdown
stop_process "$run/libvirt/virtlogd.pid" virtlogd

for path in /run/netns/ovnmeta-*; do
  [ -e "$path" ] || continue
  ip netns pids "${path##*/}" | xargs -r kill -KILL || true
  # This Pod has a second mount of the file, which would keep it busy.
  umount -l "/host$path" || true
  ip netns delete "${path##*/}"
done

# The kernel datapath owns the interfaces of its bridges. Those of the userspace datapath are tap devices.
if [ -e /sys/class/net/ovs-system ]; then ovs-dpctl del-dp ovs-system; fi
database=/host/var/lib/openvswitch/conf.db
query='["Open_vSwitch", {"op": "select", "table": "Bridge", "where": [], "columns": ["name"]}]'
bridges=$([ ! -f "$database" ] || ovsdb-tool query "$database" "$query" | grep -o '"name":"[^"]*' | cut -d'"' -f4)
for link in $bridges ovs-netdev; do
  [ ! -e "/sys/class/net/$link/tun_flags" ] || ip link delete dev "$link"
done

for path in "$@" /run/libvirt /run/openvswitch /run/nova-migration; do
  [ -d "/host$path" ] || continue
  # Another volume may be mounted below the directory. Detach it in this Pod only, so that it keeps its data.
  awk -v prefix="/host$path/" 'index($2, prefix) == 1 { print $2 }' /proc/mounts | sort -r | xargs -r -n 1 umount -l
  find "/host$path" -xdev -mindepth 1 -delete
  mountpoint -q "/host$path" || rmdir "/host$path"
done
for group in /host/cgroup/openstack-libvirt /host/cgroup/*/openstack-libvirt /host/cgroup/machine /host/cgroup/*/machine; do
  [ ! -d "$group" ] || find "$group" -depth -type d -exec rmdir {} + || true
done
