#!/usr/bin/env bash
# Usage: run-isolated.sh NAME COMMAND...
# Runs the command in separate network, mount, PID, UTS and cgroup namespaces, to simulate a separate host.
. "$(dirname "$0")/env.sh"
require_root
name=${1:?usage: run-isolated.sh NAME COMMAND...}; shift
[[ $name =~ ^[a-z0-9][-a-z0-9]*$ ]] || die "the name must consist of lowercase letters, digits and '-': '$name'"
# The new cgroup becomes the root of the cgroup namespace.
enter_cgroup_namespace=(unshare --cgroup)
if [ -f /sys/fs/cgroup/cgroup.controllers ]; then
  # In cgroup v2, a cgroup cannot both contain processes and pass controllers to its children. The process can therefore
  # enter only a new cgroup, and must move on to a child before the kubelet starts.
  group=/sys/fs/cgroup/$name
  [ ! -d "$group" ] || wait_for 10 "removed the previous cgroup" "" find "$group" -depth -type d -delete
  read -ra controllers </sys/fs/cgroup/cgroup.controllers || true
  for controller in "${controllers[@]}"; do echo "+$controller" >/sys/fs/cgroup/cgroup.subtree_control; done
  mkdir -p "$group/init"
  echo $$ >"$group/cgroup.procs"
  enter_cgroup_namespace+=(bash -euc 'echo $$ >"$0"; exec "$@"' "$group/init/cgroup.procs")
else
  for group in /sys/fs/cgroup/*/; do
    mkdir -p "$group$name"
    for file in cpuset.cpus cpuset.mems; do [ ! -f "$group$file" ] || cat "$group$file" >"$group$name/$file"; done
    echo $$ >"$group$name/cgroup.procs"
  done
fi
exec "${enter_cgroup_namespace[@]}" unshare --net --mount --uts --pid --fork --kill-child --mount-proc bash -euc '
  mount --make-rprivate /
  groups=$(awk "\$3 == \"cgroup\" {print \$2, \$4}" /proc/mounts)
  if [ -f /sys/fs/cgroup/cgroup.controllers ]; then type=cgroup2; else type=tmpfs; fi
  umount -R /sys; mount -t sysfs sysfs /sys; mount -t $type $type /sys/fs/cgroup
  [ $type = cgroup2 ] || while read -r path options; do
    mkdir "$path"; mount -t cgroup -o "$(tr , "\n" <<<"$options" | grep -vE "^(rw|relatime|nosuid|nodev|noexec)$" | paste -sd,)" cgroup "$path"
  done <<<"$groups"
  # Remove the bind mounts of the host node. containerd would find them even after other mounts have hidden them.
  for path in /run/netns '"${node_state_paths[*]}"'; do while mountpoint -q "$path"; do umount -l "$path"; done; done
  mount -t tmpfs tmpfs /run; mkdir -p /run/lock
  hostname "$0"; ip link set lo up
  exec "$@"' "$name" "$@"
