#!/bin/sh
# Usage: has_heartbeats.sh COUNT
# Succeeds if COUNT services of this container have sent a heartbeat in the last minute. See cinder_heartbeat.py.

case ",${DISABLED_PATCHES:-}," in *,cinder-heartbeat,*) exit 0 ;; esac
recent=$(find "$HEARTBEAT_DIRECTORY" -type f -mmin -1 | wc -l)
if [ "$recent" -lt "$1" ]; then
  echo "$recent of $1 services have sent a heartbeat in the last minute. Check the log for a driver or database error."
  exit 1
fi
