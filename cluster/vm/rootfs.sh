#!/usr/bin/env bash
# Usage: vm/rootfs.sh DIRECTORY
# Installs the operating system of the VM node: Debian trixie with its standard kernel, systemd, AppArmor and containerd.
# The directory also provides the QEMU that runs the VM, so the results do not depend on the host's version.
set -euo pipefail
packages=(linux-image-amd64 systemd-sysv udev dbus apparmor kmod containerd runc containernetworking-plugins
  iproute2 iptables iputils-ping procps openssh-server zstd qemu-system-x86 nfs-common nfs-kernel-server)
# shellcheck disable=SC2016
mmdebstrap --quiet --variant=minbase --mode=root --include="${packages[*]}" --aptopt='Acquire::Retries "3"' \
  --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
  --essential-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
    echo MODULES=list >"$1/etc/initramfs-tools/conf.d/vm"
    printf "%s\n" virtio_pci virtio_blk ext4 >"$1/usr/share/initramfs-tools/modules.d/vm"' \
  trixie "$1"
