#!/bin/bash
# Passes if the server belongs to a cluster with a leader. A connection check is not enough, because a partitioned
# server still responds. Reads DB_NAME and DB_FILE_PREFIX from the environment of the container.
status=$(ovs-appctl -t "/run/ovn/${DB_FILE_PREFIX}_db.ctl" cluster/status "$DB_NAME" 2>&1) ||
  { echo "The database server has not started yet. It may be waiting for the other Raft members."; exit 1; }
if ! grep -q '^Status: cluster member' <<<"$status" || grep -q '^Leader: unknown' <<<"$status"; then
  grep -E '^(Status|Leader):' <<<"$status"; exit 1
fi
