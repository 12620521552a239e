#!/bin/sh
# Usage: tcp_connected.sh [PORT...]
# Succeeds if the Pod has an established connection to one of the remote ports, or to any port if none is given.

# In /proc/net/tcp, ports are hexadecimal and state 01 is ESTABLISHED.
ports=$(printf '%04X|' "$@")
[ $# -gt 0 ] || ports='.*'
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
  awk -v ports=":(${ports%|})\$" '$4 == "01" && $3 ~ ports { found = 1 } END { exit !found }'
