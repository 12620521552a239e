#!/bin/sh -e
# Assigns this node to the Nova resource $CLOUD (namespace/name). Fails if the node has instances of another one.
#
# A node that is relabeled for another cloud still has the instance disks and the compute ID of the previous cloud. A
# marker file names that cloud. A node without the marker is assigned to this cloud.

marker=/var/lib/nova/.openstack-cloud
previous=$(cat "$marker" 2>/dev/null || echo "$CLOUD")
if [ "$previous" != "$CLOUD" ]; then
  if ls -d /var/lib/nova/instances/*-*-*-*-* >/dev/null 2>&1; then
    echo "This node has instances that belong to another Nova ($previous). Delete those instances, and then remove /var/lib/nova and /var/lib/libvirt from the node. Alternatively, remove the compute label from the node."
    exit 1
  fi
  rm -f /var/lib/nova/compute_id
fi
# The libvirt Pod and the nova-compute Pod both run this script, so neither may see a partly written marker.
draft=$(mktemp "$marker.XXXXXX")
echo "$CLOUD" >"$draft"
mv "$draft" "$marker"
# nova-compute checks the free space of this directory before the first instance is created.
install -d -o nova -g nova /var/lib/nova /var/lib/nova/instances
