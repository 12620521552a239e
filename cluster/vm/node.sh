#!/usr/bin/env bash
# Usage: vm/node.sh start [--real-time] | ssh [COMMAND]... | stop
# Runs a node with systemd, cgroup v2, AppArmor, KVM and the openvswitch kernel module in an emulated VM (ADR 26).
# Its kubelet runs the Pods in /etc/kubernetes/manifests. Stopping the VM discards all changes. Requires root.
#
# The node's clock advances by 1 ns for each instruction, so a busy host causes no timeouts and does not distort
# measurements. With --real-time, it follows the host's clock, as a member of a cluster must.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
dir=$oso_home/vm release=2026.1 ssh_port=16422

# All commands share one connection, because a login is slow under emulation.
run_ssh() {
  ssh -F none -i "$dir/key" -p "$ssh_port" -o BatchMode=yes -o LogLevel=error -o ConnectTimeout=60 \
    -o StrictHostKeyChecking=accept-new -o UserKnownHostsFile="$dir/known_hosts" \
    -o ControlMaster=auto -o ControlPath="$dir/ssh.sock" -o ControlPersist=yes root@127.0.0.1 "$@"
}

# Sets root and disk, and builds them if their inputs have changed.
build() {
  "$here/deps.sh" vm
  "$here/build.sh" node
  "$here/images/build.sh" --guest "$release"
  install -d -m 700 "$dir"
  [ -f "$dir/key" ] || ssh-keygen -q -t ed25519 -N '' -C vm -f "$dir/key"
  root=$dir/root-$(sha256sum <"$here/vm/rootfs.sh" | cut -c1-16)
  if [ ! -d "$root" ]; then
    rm -rf --one-file-system "$dir"/root-* "$dir"/disk-* "$dir/known_hosts"
    unshare --mount "$here/vm/rootfs.sh" "$root.new"
    mv "$root.new" "$root"
    log_step "built $root"
  fi
  local inputs=("$dir/key.pub" "$bin/kubelet" "$image_home"/{pause,"kolla-$release","guest-$release"}-*.tar)
  disk=$dir/disk-$(stat -L -c '%n %Y' "${inputs[@]}" | cat - "$here/vm/disk.sh" | sha256sum | cut -c1-16)
  if [ ! -f "$disk" ]; then
    rm -f "$dir"/disk-*
    unshare --mount --net "$here/vm/disk.sh" "$root" "$disk.new" "${inputs[@]}"
    mv "$disk.new" "$disk"
    log_step "built $disk"
  fi
}

# boot QEMU_OPTION...: without address randomization, QEMU can reuse the code that it translated for earlier processes.
boot() {
  local lib=$root/usr/lib/x86_64-linux-gnu
  TMPDIR=$dir QEMU_MODULE_DIR=$lib/qemu spawn qemu "$lib/ld-linux-x86-64.so.2" --library-path "$lib" "$root/usr/bin/qemu-system-x86_64" \
    -L "$root/usr/share/qemu" -L "$root/usr/share/seabios" -nodefaults -display none -serial stdio \
    -machine q35 -accel tcg,tb-size=1024 -cpu EPYC,+svm,+npt -m 3072 -kernel "$root/vmlinuz" -initrd "$root/initrd.img" \
    -append 'root=/dev/vda rw console=ttyS0 net.ifnames=0 mitigations=off norandmaps nowatchdog tsc=reliable no_timer_check cryptomgr.notests quiet' \
    -drive "file=$disk,format=raw,if=virtio,snapshot=on" -device virtio-rng-pci \
    -netdev "user,id=lan,ipv6=off,hostfwd=tcp:127.0.0.1:$ssh_port-:22" -device virtio-net-pci,netdev=lan,romfile= "$@"
}

start() {
  require_root
  if ! is_running "$dir/run/qemu.pid"; then build; boot "$@"; fi
  wait_for 1800 "VM node ready" qemu run_ssh systemctl start kubelet
}

case "$*" in
  start) start -icount shift=0;;
  'start --real-time') start;;
  ssh | ssh\ *) shift; run_ssh "$@";;
  stop) stop_daemons 10 qemu;;
  *) die "usage: vm/node.sh start [--real-time] | ssh [COMMAND]... | stop";;
esac
