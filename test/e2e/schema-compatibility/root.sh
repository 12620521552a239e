#!/bin/sh
# Usage: root.sh WORK LAYER.tar...
# Mounts a file system with the given image layers at WORK/root, and keeps it mounted until stdin is closed.
set -eu
here=$(cd "$(dirname "$0")" && pwd) work=$1 base=$2; shift 2
. "$here/../../../cluster/images/chroot.sh"
mkdir -p "$work"
mount_overlay "$base"
for layer; do tar -C "$work/root" -xf "$layer"; done
echo ready
read -r _ || true
# Kill any processes that remain in the chroot. The caller might have been killed before it could stop them.
for process in /proc/[0-9]*; do
  [ "$(readlink "$process/root")" != "$work/root" ] || kill -9 "${process#/proc/}"
done
