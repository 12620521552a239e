#!/bin/bash
# Usage: measure-pause.sh ADDRESS FILE
# Sends a line to an echo server every 0.1 s over one TCP connection. Creates FILE after the first reply. When FILE is
# deleted, prints the longest time between two replies in milliseconds.
set -eu
exec 3<>"/dev/tcp/$1/7"
exchange() { echo >&3; read -r -u 3; now=$((${EPOCHREALTIME/./} / 1000)); }
exchange
: >"$2"
longest=0
while [ -e "$2" ]; do
  previous=$now
  read -r -t 0.1 -u 3 || true # sleeps without starting a process
  exchange
  longest=$((now - previous > longest ? now - previous : longest))
done
echo "$longest"
