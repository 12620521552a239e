#!/bin/sh -e
# Writes the external_ids that configure ovn-controller. The chassis is named after the node, because that name survives
# the loss of the local database and matches the Nova compute host name.
#
# Environment: NODE (the node name), SOUTHBOUND (the database connection string) and PROBE_INTERVAL_MS.
vsctl() { ovs-vsctl --db=unix:/run/openvswitch/db.sock --retry --timeout=120 --no-wait "$@"; }
# The datapath file exists once the Open vSwitch database responds.
vsctl init
datapath=$(cat /run/openvswitch/datapath)
vsctl set Open_vSwitch . external_ids:system-id="$NODE" external_ids:hostname="$NODE" \
  external_ids:ovn-remote="$SOUTHBOUND" external_ids:ovn-encap-type=geneve \
  external_ids:ovn-remote-probe-interval="$PROBE_INTERVAL_MS" \
  external_ids:ovn-bridge=br-int external_ids:ovn-bridge-datapath-type="$datapath"
