#!/bin/bash
# The forced command of the migration SSH account. Runs $SSH_ORIGINAL_COMMAND only if Nova needs it to move a disk.
# Source: `SshDriver` in `nova/virt/libvirt/volume/remotefs.py`, which is the same in Nova 31 to 34.
export LC_ALL=C
# No part of the path starts with a dot, so the path cannot leave the directory.
allowed='^(touch|rm|rm -rf|mkdir -p|scp -r -[tf]) /var/lib/nova/instances(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+/?$'
if [[ ! ${SSH_ORIGINAL_COMMAND:-} =~ $allowed ]]; then
  echo "This account only copies instance disks with scp. [libvirt] remote_filesystem_transport must be ssh." >&2
  exit 126
fi
read -ra command <<<"$SSH_ORIGINAL_COMMAND"
exec "${command[@]}"
