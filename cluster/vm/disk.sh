#!/usr/bin/env bash
# Usage: unshare --mount --net vm/disk.sh ROOT DISK PUBLIC_KEY KUBELET IMAGE_ARCHIVE...
# Writes the disk of the VM node: the output of rootfs.sh, a standalone kubelet and the images. The node's containerd
# unpacks the images in a chroot, because that would take many minutes under emulation.
set -euo pipefail
root=$1 disk=$2 key=$3 kubelet=$4; shift 4
rm -f "$disk"
mkfs.ext4 -q -d "$root" "$disk" 16G
mount -o loop "$disk" "$root"
cd "$root"
mount -t proc proc proc; mount -t tmpfs run run

install -D -m 600 "$key" root/.ssh/authorized_keys
install "$kubelet" usr/local/bin/kubelet
mkdir -p etc/kubernetes/manifests etc/systemd/system-generators
echo vm1 >etc/hostname
printf '127.0.0.1 localhost\n10.0.2.15 vm1\n' >etc/hosts
: >etc/resolv.conf
printf '[Match]\nName=eth0\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2\n' >etc/systemd/network/10-eth0.network
cat >etc/containerd/config.toml <<C
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "openstack-operator.dev/pause:1"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = { SystemdCgroup = true }
C
cat >etc/kubernetes/kubelet.yaml <<C
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
staticPodPath: /etc/kubernetes/manifests
enableServer: false
address: 127.0.0.1
readOnlyPort: 10255
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
makeIPTablesUtilChains: false
C
cat >etc/systemd/system/kubelet.service <<C
[Unit]
Wants=containerd.service
After=containerd.service systemd-networkd.service
[Service]
Type=notify
ExecStart=/usr/local/bin/kubelet --config /etc/kubernetes/kubelet.yaml --node-ip 10.0.2.15
[Install]
WantedBy=multi-user.target
C
chroot . systemctl -q enable systemd-networkd kubelet

# Omit the work that would dominate the boot, such as compiling the AppArmor profiles of desktop programs.
chroot . systemctl -q mask systemd-networkd-wait-online getty-static serial-getty@ttyS0 e2scrub_reap timers.target
chroot . systemctl -q disable nfs-server nfs-client.target nfs-blkmap rpcbind rpcbind.socket
ln -s /dev/null etc/systemd/system-generators/systemd-ssh-generator
find etc/apparmor.d -maxdepth 1 -type f ! -name runc ! -name unix-chkpwd -delete
touch etc/.updated var/.updated

printf 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n' >run/import.toml
chroot . containerd -c /run/import.toml -l error &
trap 'kill $!; wait; cd /; umount -R "$root"' EXIT
until [ -S run/containerd/containerd.sock ]; do kill -0 $!; sleep 0.2; done
for archive; do chroot . ctr -n k8s.io images import - <"$archive" >/dev/null; done
