#!/bin/sh -e
# Publishes the fault that watch_links.sh has written to $FAULT_FILE. A container can add text to the status of its Pod
# only when it exits. The script therefore exits once for each new fault, and the kubelet restarts it.
trap 'exit 0' TERM
reported=$(cat "$FAULT_FILE.reported" 2>/dev/null) || true
previous=
while :; do
  fault=$(cat "$FAULT_FILE" 2>/dev/null) || true
  # An interface needs a few seconds to get its carrier, so a fault must appear twice.
  if [ -n "$fault" ] && [ "$fault" = "$previous" ] && [ "$fault" != "$reported" ]; then
    echo "$fault" | tee "$FAULT_FILE.reported"
    read -r _ name network mtu required <"$FAULT_FILE.reported"
    mtus=${mtu:+,\"mtu\":$mtu,\"requiredMtu\":$required}
    report_result failed linkFault "{\"interface\":\"$name\",\"network\":\"$network\"$mtus}"
    exit 0
  fi
  previous=$fault
  sleep 3 &
  wait $!
done
