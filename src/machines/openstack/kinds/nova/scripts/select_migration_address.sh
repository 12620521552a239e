#!/bin/sh -e
# Finds the address of this node in $MIGRATION_CIDR, and passes it to the other parties of a migration (ADR 21).
# nova-compute and the libvirt Pod read it from $ADDRESS_FILE. The operator reads it from the result.
#
# Reports a rejection if the node cannot use the network. Without $MIGRATION_CIDR, the script only removes the file.

reject() {
  echo "$1"
  report_result rejected badNetwork '{}' "$1"
  exit 1
}
# Prints the addresses that match an `ip address show` filter. `primary` also omits temporary IPv6 addresses.
list_addresses() { ip -o address show up scope global primary "$@" | awk '{ sub("/.*", "", $4); print $4 }'; }

if [ -z "$MIGRATION_CIDR" ]; then
  rm -f "$ADDRESS_FILE"
  exit 0
fi
address=$(list_addresses to "$MIGRATION_CIDR" | head -n 1)
[ -n "$address" ] ||
  reject "no active interface has an address in migrationCIDR $MIGRATION_CIDR. The node has these addresses: $(list_addresses | head -n 12 | xargs)"
umask 022
echo "$address" >"$ADDRESS_FILE.new"
mv "$ADDRESS_FILE.new" "$ADDRESS_FILE"

for _ in $(seq 120); do
  if python3 -c 'import socket, sys; socket.create_connection((sys.argv[1], 16514), 1)' "$address" 2>/dev/null; then
    echo "migration-address $address"
    report_result passed '' "{\"address\":\"$address\"}"
    exit 0
  fi
  sleep 1
done
reject "port 16514 does not accept connections at $address, the address in migrationCIDR. Check the firewall of the node and the container nova-ssh of its libvirt Pod"
