"""Usage: run_bind.py CATALOG_ZONE MDNS_PORT (exec COMMAND... | wait BIND_PORT)

`exec` runs BIND as soon as mdns serves the catalog zone. BIND would otherwise wait before it tries mdns again.

`wait` is the startup probe. It returns when BIND serves every zone of the catalog, because BIND responds with errors
until then. A project can create a zone that BIND rejects, so the probe also returns when the loading has stalled.
"""

import contextlib
import os
import sys
import time

import dns.exception
import dns.message
import dns.query
import dns.rdatatype

STALLED_SECONDS = 20
ERRORS = (OSError, EOFError, dns.exception.DNSException)

catalog, mdns_port, action, *arguments = sys.argv[1:]


def list_zones() -> set[str]:
    messages = dns.query.xfr("127.0.0.1", catalog, port=int(mdns_port), relativize=False, lifetime=60)
    return {str(rrset[0]) for message in messages for rrset in message.answer if rrset.rdtype == dns.rdatatype.PTR}


def is_served(zone: str) -> bool:
    return bool(dns.query.udp(dns.message.make_query(zone, "SOA"), "127.0.0.1", 1, int(arguments[0])).answer)


def wait_for_zones() -> None:
    """Raises an error if mdns or BIND does not respond."""
    missing, changed_at = list_zones(), time.monotonic()
    while missing and time.monotonic() - changed_at < STALLED_SECONDS:
        if loaded := set(filter(is_served, missing)):
            changed_at = time.monotonic()
        time.sleep(1)
        missing = (missing - loaded) & list_zones()
    if missing:
        print("BIND has not loaded these zones:", *sorted(missing))


while True:
    with contextlib.suppress(*ERRORS):
        if action == "wait":
            wait_for_zones()
        else:
            list_zones()
        break
    time.sleep(1)
if action == "exec":
    os.execv(arguments[0], arguments)
