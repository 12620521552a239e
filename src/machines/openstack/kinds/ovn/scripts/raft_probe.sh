#!/bin/sh
# Passes if the server belongs to a cluster with a leader. A connection check is not enough, because a partitioned
# server still responds. Reads DB_NAME and DB_FILE_PREFIX from the environment of the container.
status=$(ovs-appctl -t "/run/ovn/${DB_FILE_PREFIX}_db.ctl" cluster/status "$DB_NAME" 2>&1) ||
  { echo "The database server has not started yet. It may be waiting for the other Raft members."; exit 1; }
case $status in
  *'Leader: unknown'*) ;;
  *'Status: cluster member'*) exit 0 ;;
esac
echo "$status" | grep -E '^(Status|Leader):'
exit 1
