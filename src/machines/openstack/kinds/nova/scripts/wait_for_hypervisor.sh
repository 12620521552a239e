#!/bin/sh -e
# Waits for the daemons that nova-compute needs at startup. They run in other Pods, which start in any order.

accepts_connections() { python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).connect(sys.argv[1])' "$1" 2>/dev/null; }

echo "Waiting for the libvirt Pod on this node"
until accepts_connections /run/libvirt/libvirt-sock; do sleep 1; done

# nova-compute sets an existing instance to ERROR if it cannot plug the instance's ports. The wait is limited, because a
# node that has lost its network label has no Open vSwitch.
if ls -d /var/lib/nova/instances/*-*-*-*-* >/dev/null 2>&1; then
  echo "Waiting for the Open vSwitch Pod on this node"
  for _ in $(seq 300); do
    ! accepts_connections /run/openvswitch/db.sock || break
    sleep 1
  done
fi
