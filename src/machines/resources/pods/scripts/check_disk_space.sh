#!/bin/sh -e
# Usage: check_disk_space.sh PATH [COMMAND...]
# Fails with a message if the volume at PATH has less than 5% and less than 1 GiB free. Otherwise runs COMMAND.
df -Pk "$1" | {
  read -r _
  read -r _ total_kib _ free_kib _
  if [ "$free_kib" -lt $((total_kib / 20)) ] && [ "$free_kib" -lt 1048576 ]; then
    echo "The data volume is nearly full: $((free_kib / 1024)) of $((total_kib / 1024)) MiB are free. Increase spec.storage.size."
    exit 1
  fi
}
shift
# COMMAND replaces the shell, because a probe that hangs finishes only after all of its processes have exited.
exec "$@"
