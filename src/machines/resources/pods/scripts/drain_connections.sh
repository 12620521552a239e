#!/bin/sh
# Usage: drain_connections.sh DELAY_SECONDS TIMEOUT_SECONDS PORT...
# Sleeps for the delay, and then waits until no client is connected to the local ports or the timeout expires.
# Connections in the accept queue also count.

sleep "$1"
remaining=$2
shift 2
# In /proc/net/tcp, ports are hexadecimal and state 01 is ESTABLISHED.
ports=$(printf '%04X|' "$@")
while [ "$remaining" -gt 0 ] && cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
  awk -v ports=":(${ports%|})\$" '$4 == "01" && $2 ~ ports { found = 1 } END { exit !found }'; do
  sleep 1
  remaining=$((remaining - 1))
done
