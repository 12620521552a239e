#!/bin/sh -e
# Copies the domain definitions that version 0.1.0 stored in the host's /etc, which is mounted at /host-etc.
#
# Only files that are newer than the last complete run are copied, so that a deleted domain does not return.

state=/var/lib/libvirt
stamp=$state/definitions/.imported
mkdir -p "$state/definitions"
# On a wiped node, libvirt has no state, and the old definitions are obsolete.
if [ -d "$state/qemu" ]; then
  for file in /host-etc/libvirt/qemu/*.xml; do
    # A domain without Nova's metadata belongs to the host.
    grep -qs openstack.org/xmlns/libvirt/nova "$file" || continue
    if [ -e "$stamp" ] && [ -z "$(find "$file" -newer "$stamp")" ]; then continue; fi
    cp -v "$file" "$state/definitions/"
    sync "$state/definitions/${file##*/}" "$state/definitions"
  done
fi
touch "$stamp"
