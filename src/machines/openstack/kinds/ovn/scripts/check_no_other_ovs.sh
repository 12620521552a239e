#!/bin/sh -e
# Fails if Open vSwitch already runs on the node, for another cloud or for the cluster's own network. A second instance
# would take control of its bridges.
if ovsdb-client --timeout=3 list-dbs unix:/run/openvswitch/db.sock >/dev/null 2>&1; then
  echo "Another Open vSwitch is already running on this node. Stop it, or remove the network label from the node."
  exit 1
fi
