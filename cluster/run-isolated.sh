#!/usr/bin/env bash
# Usage: run-isolated.sh NAME COMMAND...
# Runs the command in separate network, mount, PID, UTS and cgroup namespaces, to simulate a separate host.
. "$(dirname "$0")/env.sh"
require_root
name=${1:?usage: run-isolated.sh NAME COMMAND...}; shift
for group in /sys/fs/cgroup/*/; do   # the new cgroup becomes the root of the cgroup namespace
  mkdir -p "$group$name"
  for file in cpuset.cpus cpuset.mems; do [ ! -f "$group$file" ] || cat "$group$file" >"$group$name/$file"; done
  echo $$ >"$group$name/cgroup.procs"
done
exec unshare --net --mount --uts --pid --cgroup --fork --kill-child --mount-proc bash -euc '
  mount --make-rprivate /
  groups=$(awk "\$3 == \"cgroup\" {print \$2, \$4}" /proc/mounts)
  umount -R /sys; mount -t sysfs sysfs /sys; mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r path options; do
    mkdir "$path"; mount -t cgroup -o "$(tr , "\n" <<<"$options" | grep -vE "^(rw|relatime|nosuid|nodev|noexec)$" | paste -sd,)" cgroup "$path"
  done <<<"$groups"
  # Remove the bind mounts of the host node. containerd would find them even after other mounts have hidden them.
  for path in /run/netns '"${node_state_paths[*]}"'; do while mountpoint -q "$path"; do umount -l "$path"; done; done
  mount -t tmpfs tmpfs /run; mkdir -p /run/lock
  hostname "$0"; ip link set lo up
  exec "$@"' "$name" "$@"
