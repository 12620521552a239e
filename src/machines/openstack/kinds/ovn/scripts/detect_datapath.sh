#!/bin/sh -e
# Writes the datapath type for all bridges on the node to /run/openvswitch/datapath. Prefers the kernel datapath.
# The kernel module is loaded before ovs-vswitchd starts, because the daemon checks for it only once.
modprobe -q openvswitch || true
if ovs-dpctl dump-dps >/dev/null 2>&1; then
  echo "The openvswitch kernel module is available. Using the kernel datapath (datapath system)."
  datapath=system
else
  echo "The openvswitch kernel module is not available. Using the slower userspace datapath (datapath netdev)."
  datapath=netdev
fi
echo "$datapath" >/run/openvswitch/datapath
