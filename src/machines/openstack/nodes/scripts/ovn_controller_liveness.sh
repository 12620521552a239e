#!/bin/sh -e
# Usage: ovn_controller_liveness.sh OVS_DB_ADDRESS TLS_OPTION...
# Resets the Raft log index of a disconnected ovn-controller. Fails if ovn-controller does not respond.

ovs_db=$1
shift
status=$(ovn-appctl -t ovn-controller connection-status)
[ "$status" != connected ] || exit 0
southbound=$(ovs-vsctl --db="$ovs_db" --timeout=3 get Open_vSwitch . external_ids:ovn-remote | tr -d '"')
# Wait until northd has written to the database. ovn-controller removes the flows of its node if the database is empty.
if ovsdb-client --timeout=3 "$@" dump "$southbound" OVN_Southbound SB_Global options 2>/dev/null |
  grep -q northd_internal_version; then
  ovn-appctl -t ovn-controller sb-cluster-state-reset
fi
