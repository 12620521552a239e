#!/bin/sh -e
# Fails if this node cannot safely use the shared volume of the instance disks. It changes nothing.
# check_disks.py has written $INSTALLATION to the marker file.

shared=/mnt/instances
marker=$shared/.openstack-owner

refuse() {
  echo "$1"
  exit 1
}
require_option() {
  case ,$options, in
    *,"$1",*) ;;
    *) refuse "The NFS mount of the instance disks lacks the option $1, so $2. Correct mountOptions in the PersistentVolume, and delete this Pod." ;;
  esac
}
refuse_root_squash() {
  refuse "The NFS server denies root access to the instance disks, which libvirt needs. Export the directory with no_root_squash, or with anonuid=42436,anongid=42436."
}

if ls -d /var/lib/nova/instances/*-*-*-*-* >/dev/null 2>&1; then
  refuse "This node has instances in /var/lib/nova/instances, which the shared volume would hide. Stop them, and move their directories and _base to the volume. Delete the directories of instances that no longer exist."
fi

options=$(awk -v path="$shared" '$2 == path && $3 ~ /^nfs4?$/ { print $4 }' /proc/mounts)
if [ -n "$options" ]; then
  require_option hard "an outage of the server would corrupt disks"
  require_option local_lock=none "two nodes could write to the same disk"
  # A resize replaces the directory of the instance. Another node would keep using the old one, which Nova then deletes.
  require_option lookupcache=none "a resize could lose the disk"
fi

[ -x "$shared" ] || refuse_root_squash
# nova-compute would give each instance a new disk from its image.
[ "$(cat "$marker")" = "$INSTALLATION" ] ||
  refuse "The shared volume on this node is not the directory with the instance disks, because its file .openstack-owner does not name this cloud. Make sure that the PersistentVolume leads to the same directory on every node, and delete this Pod."
[ -w "$marker" ] || refuse_root_squash
