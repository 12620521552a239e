"""Usage: check_records.py SERVERS PORT

Repeatedly changes a record and waits until each address of the hostname SERVERS serves it. That needs the broker, the
database, central, the producer, a worker, its relay, mdns and BIND. The file /tmp/problem is empty if the last attempt
passed, and otherwise describes the failure.
"""

import socket
import sys
import time
from pathlib import Path

import dns.message
import dns.query
from designate import objects

from central_client import connect_to_central

ZONE = "check.designate.invalid."
INTERVAL_SECONDS = 30
DEADLINE_SECONDS = 90

servers, port = sys.argv[1], int(sys.argv[2])
central, admin = connect_to_central("openstack-operator")


def write_record(value: str) -> None:
    """Also creates the zone, because a restore or an administrator can remove it."""
    zones = central.find_zones(admin, {"name": ZONE}) or [
        central.create_zone(admin, objects.Zone(name=ZONE, type="PRIMARY", email="hostmaster@designate.invalid"))
    ]
    if recordsets := central.find_recordsets(admin, {"zone_id": zones[0].id, "type": "TXT"}):
        # A listed record set counts as changed in every field, which central rejects.
        recordset = central.get_recordset(admin, zones[0].id, recordsets[0].id)
        recordset.records[0].data = value
        central.update_recordset(admin, recordset)
    else:
        records = objects.RecordList(objects=[objects.Record(data=value)])
        central.create_recordset(admin, zones[0].id, objects.RecordSet(name=ZONE, type="TXT", records=records))


def check_servers(value: str) -> None:
    for *_, (address, *_) in socket.getaddrinfo(servers, None, type=socket.SOCK_DGRAM):
        response = dns.query.udp(dns.message.make_query(ZONE, "TXT"), address, port=port, timeout=5)
        if value not in [record.to_text() for rrset in response.answer for record in rrset]:
            raise LookupError(f"{address} still serves old data. Check the producer, the workers and that server")


def find_problem() -> str:
    deadline, value, is_written = time.monotonic() + DEADLINE_SECONDS, f'"{time.time_ns()}"', False
    while True:
        try:
            if not is_written:
                write_record(value)
                is_written = True
            check_servers(value)
        except Exception as error:
            if time.monotonic() > deadline:
                step = "A changed record is not served" if is_written else "designate-central cannot change a record"
                return f"{step}: {str(error).partition(chr(10))[0] or type(error).__name__}"
            time.sleep(2)
        else:
            return ""


while True:
    problem = find_problem()
    Path("/tmp/problem").write_text(problem, encoding="utf-8")
    if problem:
        print(problem, flush=True)
    else:
        time.sleep(INTERVAL_SECONDS)
