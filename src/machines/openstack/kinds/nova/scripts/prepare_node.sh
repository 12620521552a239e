#!/bin/sh -e
# Assigns this node to the Nova resource $CLOUD (namespace/name), and records that in a marker file. Fails without
# changing anything if the node has the libvirt daemon or the guests of another deployment.

marker=/var/lib/nova/.openstack-cloud
run=/run/libvirt

refuse() {
  echo "$1 Alternatively, remove the compute label from the node."
  exit 1
}
# Prints the name of the process in a PID file, or nothing if it has exited.
process_of() { cat "/proc/$(cat "$1" 2>/dev/null)/comm" 2>/dev/null || true; }
# A connection would make systemd start the daemon, so read the list of listening sockets instead.
is_listening() { grep -q " 00010000 .*/libvirt/$1\$" /proc/net/unix; }

# Only run_libvirt.sh puts the PID file into this directory.
if is_listening virtqemud-sock || { is_listening libvirt-sock && [ "$(process_of "$run/libvirtd.pid")" != libvirtd ]; }; then
  refuse "Another libvirt daemon is running on this node. Move its guests, and then stop and disable it and its systemd sockets."
fi

has_guests=false
for state in "$run"/qemu/*.xml; do
  [ -n "$(process_of "${state%.xml}.pid")" ] || continue
  has_guests=true
  # libvirtd stops each guest whose monitor it cannot reach, such as one in a container volume of Kolla Ansible.
  directory=$(sed -n "s|.*<monitor path='\([^']*\)/.*|\1|p" "$state")
  [ -d "${directory:-/}" ] ||
    refuse "The guest $(basename "$state" .xml) belongs to another deployment, and libvirt would stop it. Move or stop the guest."
done

previous=$(cat "$marker" 2>/dev/null || true)
if [ "$previous" != "$CLOUD" ]; then
  if $has_guests || ls -d /var/lib/nova/instances/*-*-*-*-* >/dev/null 2>&1; then
    refuse "This node has instances of another deployment (${previous:-unknown}). Delete them, and then remove /var/lib/nova and /var/lib/libvirt. If this cloud was restored to replace that one, write $CLOUD to $marker."
  fi
  rm -f /var/lib/nova/compute_id
fi
# The libvirt Pod and the nova-compute Pod both run this script, so neither may see a partly written marker.
draft=$(mktemp "$marker.XXXXXX")
echo "$CLOUD" >"$draft"
mv "$draft" "$marker"
# nova-compute checks the free space of this directory before the first instance is created.
install -d -o nova -g nova /var/lib/nova /var/lib/nova/instances
