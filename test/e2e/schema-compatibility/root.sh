#!/bin/sh
# root.sh WORK LAYER.tar...  - the file system of these layers at WORK/root, for as long as its standard input is open.
set -eu
here=$(cd "$(dirname "$0")" && pwd) work=$1 base=$2; shift 2
. "$here/../../../cluster/images/chroot.sh"
mkdir -p "$work"
enter "$base"
for layer; do tar -C "$work/root" -xf "$layer"; done
echo ready
read -r _ || true
# Whoever started programs in it may have been killed before it could end them.
for process in /proc/[0-9]*; do
  [ "$(readlink "$process/root")" != "$work/root" ] || kill -9 "${process#/proc/}"
done
