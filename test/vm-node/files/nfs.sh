# shellcheck shell=bash disable=SC2154
# The node is its own NFS server. A second client, `peer`, stands in for another compute node.
disks=/exports/cloud-nova-instances
volumes=/exports/cloud-cinder-volumes-nfs
instance=7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44
mount_options=nfsvers=4.2,hard,lookupcache=none

# create_export DIRECTORY UID
create_export() {
  mkdir -p "$1"
  mount -t tmpfs -o "size=4G,uid=$2,gid=$2,mode=755" export "$1"
}
# resize_export DIRECTORY [SIZE]: without a size, the export is full.
resize_export() { until mount -o "remount,size=${2:-$(df --output=used "$1" | tail -n 1 | tr -d ' ')K}" "$1"; do :; done; }

# export_all [OPTIONS]: the options apply to the instance disks.
export_all() {
  cat >/etc/exports <<EXPORTS
$disks *(fsid=1,rw,sync,no_subtree_check,${1:-anonuid=42436,anongid=42436})
$volumes *(fsid=2,rw,sync,no_subtree_check)
EXPORTS
  exportfs -r
}

# A static Pod has no mountOptions, so they are the defaults of mount.nfs.
set_mount_options() { { echo '[ NFSMount_Global_Options ]'; tr , '\n' <<<"$1" | sed '/=/!s/$/=True/'; } >/etc/nfsmount.conf; }

start_nfs_server() {
  mount_image nova-libvirt
  create_export $disks 42436
  create_export $volumes 42407
  printf '[nfsd]\nvers3=n\nlease-time=20\ngrace-time=20\n' >/etc/nfs.conf.d/test.conf
  systemctl start nfs-server
  export_all
  set_mount_options $mount_options
  ip netns add peer
  ip link add peer up type veth peer eth0 netns peer
  ip address add 192.0.2.1/24 dev peer
  ip -n peer address add 192.0.2.2/24 dev eth0
  ip -n peer link set eth0 up
}

# mount_on_peer DIRECTORY OPTIONS: the network namespace and the host name give the client its own identity.
mount_on_peer() {
  mkdir -p "$1"
  nsenter --net=/run/netns/peer unshare --uts sh -c "hostname peer; mount -t nfs -o $2 192.0.2.1:$disks $1"
}
count_nfs_clients() { cat /proc/fs/nfsd/clients/*/info | grep -c '^name:'; }

# read_after_resize OPTIONS: prints which directory the peer uses after another node has replaced it, as a resize does.
read_after_resize() {
  mkdir $disks/resized; echo old >$disks/resized/disk
  mount_on_peer /run/resize "$1"
  # The client needs more than one access to fill its caches.
  cat /run/resize/resized/{disk,disk,disk} >/dev/null
  mv $disks/resized{,_resize}; mkdir $disks/resized; echo new >$disks/resized/disk
  cat /run/resize/resized/disk
  umount /run/resize; rm -r $disks/resized{,_resize}
}

# create_database SQL: replaces the databases of the checks with an SQLite file.
create_database() {
  mkdir -p /srv/database
  chroot /mnt python3 -c 'import sqlite3, sys; sqlite3.connect("/srv/database/db").executescript(sys.argv[1])' "$1"
  find /srv/secrets -type f -name '*.conf' -exec sed -i 's|^connection = .*|connection = sqlite:////database/db|' {} +
  chmod -R a+rX /srv/secrets
}

as_nova() { in_libvirt setpriv --reuid nova --regid nova --clear-groups "$@"; }

# start_writing_guest BOOT_SECTOR_IN_BASE64 VOLUME
# The domain `writer` has Nova's files: a qcow2 overlay of a cached image, and a console log.
start_writing_guest() {
  as_nova sh -ec "cd $instances; mkdir _base $instance; echo $1 | base64 -d >_base/image; truncate -s 512M _base/image
    : >$instance/console.log; qemu-img create -q -f qcow2 -F raw -b $instances/_base/image $instance/disk"
  local volume="<disk type='file'><driver type='raw' cache='none'/><source file='$2'/><target dev='hdb'/></disk>"
  define_domain writer "s|NAME.img|$instance/disk|; s|NAME.log|$instance/console.log|; s|\"raw\"|\"qcow2\"|
    s|dev=\"vda\" bus=\"virtio\"|dev='hda'|; s|<interface|$volume&|"
  virsh start writer
  wait_for_write
}
read_console() { cat "/proc/$(pid_of qemu/writer)/root$instances/$instance/console.log"; }
count_stored() { read_console | tr -cd . | wc -c; }
has_stored_more() { [ "$(count_stored)" -gt "$1" ]; }
wait_for_write() { wait_until has_stored_more "$(($(count_stored) + 1))"; }
is_guest_paused() { [ "$(virsh domstate writer --reason)" = 'paused (I/O error)' ]; }

# open_on_peer PROGRAM ARGUMENT...: runs a program of the libvirt image as nova, with the peer's mount at /run/peer.
open_on_peer() { chroot --userspec 42436:42436 /mnt "$@" 2>&1 </dev/null; }

# Runs a command through the migration server, as the nova-compute of another node does.
run_as_migration() {
  local keys=/run/nova-migration/current/ssh
  as_nova ssh -F none -p 8022 -i $keys/client_key -o HostKeyAlias=nova-compute -o UserKnownHostsFile=$keys/known_hosts nova@10.0.2.15 "$@"
}

# read_numbers FORMAT FILE COUNT: prints the first numbers of the guest from the server's own copy of a disk.
read_numbers() {
  cp --sparse=always "$2" /tmp/disk
  [ "$1" = raw ] || chroot /mnt sh -ec 'cd /tmp; qemu-img rebase -u -f qcow2 -b "" disk
    qemu-img check -q -r leaks disk >&2; qemu-img convert disk raw; mv raw disk'
  chroot /mnt python3 -c "import os; disk = os.open('/tmp/disk', os.O_RDONLY)
for n in range(1, $3 + 1): print(*set(memoryview(os.pread(disk, 512, n << 17)).cast('H')))"
}
