# shellcheck shell=sh disable=SC2154
# Helpers for scripts that build an image layer.
# `mount_overlay BASE.tar` unpacks the base and mounts an overlay at $work/root, with $work/layer as the upper directory.
# It also mounts /proc and a private /dev. `unmount_overlay` removes these mounts, as does the exit trap.
# The host's /dev is never mounted under $work, so an accidental recursive delete cannot remove host devices.
mount_overlay() {
  trap clean_up EXIT
  trap 'exit 1' HUP INT TERM
  mkdir "$work/base" "$work/layer" "$work/overlay" "$work/root"
  tar -C "$work/base" -xf "$1"
  mount -t overlay layer -o "lowerdir=$work/base,upperdir=$work/layer,workdir=$work/overlay" "$work/root"
  mount -t proc proc "$work/root/proc"
  mount -t tmpfs -o mode=755 dev "$work/root/dev"
  while read -r name minor; do mknod -m 666 "$work/root/dev/$name" c 1 "$minor"; done <<N
null 3
zero 5
full 7
random 8
urandom 9
N
  ln -s /proc/self/fd "$work/root/dev/fd"
  cat /etc/resolv.conf >"$work/root/etc/resolv.conf"
}
unmount_overlay() {
  for mount in wheels proc dev; do ! mountpoint -q "$work/root/$mount" || umount "$work/root/$mount"; done
  ! mountpoint -q "$work/root" || umount "$work/root"
}
clean_up() {
  unmount_overlay && rm -rf --one-file-system "$work"
}
