#!/bin/busybox sh
# shellcheck shell=dash
# Init process of a guest that keeps a file in its page cache until it receives the power button.
/bin/busybox --install -s /bin
mkdir -p /proc /sys /dev /disk
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
for name in virtio_blk button evdev; do [ ! -f /modules/$name.ko ] || insmod /modules/$name.ko; done
exec 3<"/dev/input/$(grep -l 'Power Button' /sys/class/input/event*/device/name | head -n 1 | cut -d/ -f5)"

echo 0 >/proc/sys/vm/dirty_writeback_centisecs
mke2fs /dev/vda >/dev/null
mount -t ext4 /dev/vda /disk
seq 20000 >/disk/file
echo "GUEST has unwritten data"

dd of=/dev/null bs=24 count=1 <&3
echo "GUEST received the power button"
# The node must wait for a guest that takes some time.
sleep 5
umount /disk
poweroff -f
