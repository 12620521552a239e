#!/bin/sh
# Usage: guest.sh BASE.tar OUT.tar
# Builds the additional layer for the nova-libvirt, nova-compute, nova-ssh and metadata agent images on the shared root file system.
# /usr/share/guest contains the boot files of the test VM: Debian's kernel and an initrd that runs guest-init.
# The file `disk` boots both without image properties. That guest has no file system at /disk.
set -eu
here=$(dirname "$0") base=$1 out=$2
work=$(mktemp -d -p "$(dirname "$out")")
read_list() { sed 's/#.*//; /^ *$/d' "$here/$1"; }
. "$here/chroot.sh"
mount_overlay "$base"
install -m 755 "$here/guest-init" "$work/root/root/init"
read_list users.guest | while read -r name id home; do   # create the users first, or Debian's packages would assign different UIDs
  echo "$name:x:$id:$id::$home:/usr/sbin/nologin" >>"$work/root/etc/passwd"
  echo "$name:x:$id:" >>"$work/root/etc/group"
done
chroot "$work/root" env DEBIAN_FRONTEND=noninteractive PACKAGES="$(read_list packages.guest | paste -sd' ')" sh -eu <<'S'
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
apt-get -qq -o Acquire::Retries=3 update
apt-get -qq -y -o DPkg::Use-Pty=0 install --reinstall debconf   # the base layer omits its Perl modules
# shellcheck disable=SC2086
apt-get -qq -y -o Acquire::Retries=3 -o APT::Install-Recommends=false -o DPkg::Use-Pty=0 \
  -o DPkg::Options::=--path-exclude=/usr/share/doc/* -o DPkg::Options::=--path-exclude=/usr/share/man/* -o DPkg::Options::=--path-exclude=/usr/share/locale/* install $PACKAGES
rm /usr/sbin/policy-rc.d
usermod -a -G qemu,kvm -s /bin/bash nova
mkdir -p /run/sshd; rm /etc/ssh/ssh_host_*
rm -f /etc/libvirt/qemu/networks/autostart/* /etc/libvirt/qemu/networks/*.xml
# Start libvirt in the same way as the Kolla image.
cat >/usr/local/bin/kolla_nova_libvirt_start <<'U'
#!/bin/bash
set -o errexit -o nounset -o pipefail
/usr/sbin/virtlogd &
exec /usr/sbin/libvirtd --listen
U
chmod 755 /usr/local/bin/kolla_nova_libvirt_start

# --- Test VM: the kernel from Debian's cloud metapackage, some of its modules, BusyBox and an SSH server ---
cd /tmp
kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: //p')
apt-get -q download "$kernel"; dpkg-deb -x "$kernel"_*.deb kernel
mkdir -p /usr/share/guest initrd/bin initrd/modules
cp kernel/boot/vmlinuz-* /usr/share/guest/vmlinuz
cp /bin/busybox initrd/bin/; mv /root/init initrd/init
for file in /usr/sbin/dropbear $(ldd /usr/sbin/dropbear | grep -o '/[^ ]*'); do install -D "$file" "initrd$file"; done
for name in failover net_failover virtio_net virtio_blk button evdev; do
  find kernel -name "$name.ko*" | while read -r file; do
    case $file in *.xz) xz -dc "$file" >"initrd/modules/$name.ko";; *) cp "$file" "initrd/modules/$name.ko";; esac
  done
done
(cd initrd; find . | busybox cpio -o -H newc 2>/dev/null | gzip -9 >/usr/share/guest/initrd)
apt-get -q download syslinux mtools dosfstools
for file in syslinux_*.deb mtools_*.deb dosfstools_*.deb; do dpkg-deb -x "$file" tools; done
PATH=$PATH:/tmp/tools/usr/bin:/tmp/tools/usr/sbin
echo 'DEFAULT vmlinuz initrd=initrd console=ttyS0 panic=1 no_timer_check' >syslinux.cfg
mkfs.fat -C /usr/share/guest/disk 24576
syslinux --install /usr/share/guest/disk
mcopy -i /usr/share/guest/disk syslinux.cfg /usr/share/guest/vmlinuz /usr/share/guest/initrd ::
rm -rf /tmp/* /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/*.log /var/log/apt
for file in /usr/sbin/libvirtd /usr/sbin/virtlogd /usr/bin/virsh /usr/bin/virt-admin /usr/sbin/sshd /usr/bin/scp /usr/bin/qemu-system-x86_64 /usr/bin/qemu-img /usr/share/guest/vmlinuz /usr/share/guest/initrd; do
  test -e "$file" || { echo "missing: $file" >&2; exit 1; }
done
python3 -c 'import libvirt'
S
unmount_overlay
rm -rf "$work/layer/dev" "$work/layer/proc" "$work/layer/etc/resolv.conf"
# Convert overlayfs whiteouts (character devices 0:0) to image layer whiteouts (.wh.NAME files).
find "$work/layer" -type c | while read -r file; do rm "$file"; : >"$(dirname "$file")/.wh.$(basename "$file")"; done
tar -C "$work/layer" --sort=name -cf "$out" .
