#!/bin/sh
# Succeeds if the service of this container has sent a heartbeat in the last minute. See cinder_heartbeat.py.

case ",${DISABLED_PATCHES:-}," in *,cinder-heartbeat,*) exit 0 ;; esac
if [ -z "$(find "$HEARTBEAT_DIRECTORY" -type f -mmin -1)" ]; then
  echo "The service has sent no heartbeat in the last minute. Check the log for a driver or database error."
  exit 1
fi
