#!/bin/sh -e
# Creates the bridge $BRIDGE and maps it to the provider network physnet1.

vsctl() { ovs-vsctl --db=unix:/run/openvswitch/db.sock --retry --timeout=120 "$@"; }

# Wait for Open vSwitch. Its init container writes the datapath type for all bridges on the node.
vsctl --no-wait init
datapath=$(cat /run/openvswitch/datapath)
vsctl --may-exist add-br "$BRIDGE" -- set Bridge "$BRIDGE" datapath_type="$datapath" \
  -- set Open_vSwitch . external_ids:ovn-bridge-mappings=physnet1:"$BRIDGE"
