#!/bin/sh -e
# Usage: northd_liveness.sh CONTROL_SOCKET
# Resets the Raft log index of each disconnected database. Fails if ovn-northd does not respond.

for db in nb sb; do
  status=$(ovn-appctl -t "$1" "$db-connection-status")
  [ "$status" = connected ] || ovn-appctl -t "$1" "$db-cluster-state-reset"
done
