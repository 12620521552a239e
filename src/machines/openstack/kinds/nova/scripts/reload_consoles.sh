#!/bin/bash
# Makes the running instances load the console certificate and its CA bundle when they change. The nova-compute
# container installs these files. The previous Pod may have missed a change, so all instances also reload at the start.
set -uo pipefail
shopt -s nullglob
run=/run/libvirt

print_vnc_port() { sed -n "s/.*<graphics type='vnc' port='\([0-9][0-9]*\)'.*/\1/p" "$run/qemu/$1.xml" 2>/dev/null | head -n 1; }

has_client() { grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 01 " /proc/net/tcp /proc/net/tcp6; }

# If the files are incomplete, the command fails and QEMU keeps its certificate.
reload_display() {
  if virsh help domdisplay-reload >/dev/null 2>&1; then
    virsh --quiet domdisplay-reload "$1"
  else
    # libvirt before 10.2 lacks that command. It logs the domain as tainted after this one, which has no other effect.
    virsh qemu-monitor-command "$1" '{"execute":"display-reload","arguments":{"type":"vnc","tls-certs":true}}' | grep '"return"' >/dev/null
  fi
}

# Fails if the domain must be tried again.
reload_console() {
  local port
  port=$(print_vnc_port "$1")
  [ -n "$port" ] || return 0
  # Older QEMU versions free the previous certificate even if a connection still uses it.
  ! has_client "$port" && reload_display "$1" && echo "Reloaded the console certificate of $1"
}

seen=
declare -A pending=()
while sleep 5; do
  current=$(cat "$run"/vnc-pki/{ca-cert,server-cert,server-key}.pem 2>/dev/null) || continue
  if [ "$current" != "$seen" ]; then
    seen=$current
    for state in "$run"/qemu/*.xml; do pending[$(basename "$state" .xml)]=1; done
  fi
  for domain in "${!pending[@]}"; do
    if reload_console "$domain"; then unset 'pending[$domain]'; fi
  done
done
