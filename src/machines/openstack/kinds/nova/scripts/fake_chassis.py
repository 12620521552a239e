"""Replaces ovn-controller for a fake compute host.

Usage: fake_chassis.py [KEY_FILE CERTIFICATE_FILE CA_FILE]

Neutron binds ports only on hosts that OVN has registered. This script inserts a chassis into the southbound database at
$SOUTHBOUND (host:port), sends heartbeats and creates $READY_FILE. Without arguments, it connects without TLS. The
chassis announces $BRIDGE_MAPPINGS, so that Neutron also binds ports of provider networks.
"""

import json
import os
import signal
import socket
import ssl
import sys
import time
from typing import Any

host, port = os.environ["SOUTHBOUND"].rsplit(":", 1)
name = os.environ["HOSTNAME"]
has_name = [["name", "==", name]]
delete_chassis = [{"op": "delete", "table": table, "where": has_name} for table in ("Chassis", "Chassis_Private")]

tls_context = None
if sys.argv[1:]:
    key_file, certificate_file, ca_file = sys.argv[1:]
    tls_context = ssl.create_default_context(cafile=ca_file)
    tls_context.check_hostname = False
    tls_context.load_cert_chain(certificate_file, key_file)


def transact(*operations: Any) -> Any:
    """Runs one OVSDB transaction (RFC 7047, section 4.1.3) and returns the result of each operation."""
    request = {"method": "transact", "params": ["OVN_Southbound", *operations], "id": 0}
    tcp_socket = socket.create_connection((host, int(port)), 10)
    with tls_context.wrap_socket(tcp_socket) if tls_context else tcp_socket as connection:
        connection.sendall(json.dumps(request).encode())
        response = b""
        while chunk := connection.recv(65536):
            response += chunk
            try:
                results = json.loads(response).get("result")
            except ValueError:
                continue  # The response is not complete yet.
            if errors := [result for result in results or [{"error": "no result"}] if result and "error" in result]:
                raise RuntimeError(json.dumps(errors))
            return results
        raise ConnectionError("The OVN southbound database closed the connection")


def register() -> None:
    encap = {"type": "geneve", "ip": socket.getaddrinfo(name, None)[0][4][0], "chassis_name": name}
    other_config = ["map", [["ovn-bridge-mappings", os.environ.get("BRIDGE_MAPPINGS", "")]]]
    chassis = {"name": name, "hostname": name, "encaps": ["named-uuid", "encap"], "other_config": other_config}
    transact(
        *delete_chassis,
        {"op": "insert", "table": "Encap", "row": encap, "uuid-name": "encap"},
        {"op": "insert", "table": "Chassis", "row": chassis, "uuid-name": "chassis"},
        {"op": "insert", "table": "Chassis_Private", "row": {"name": name, "chassis": ["named-uuid", "chassis"]}},
    )
    print(f"Registered {name} as a simulated OVN chassis in {host}. It does not forward traffic.", flush=True)


def send_heartbeat() -> None:
    """Acknowledges the current configuration sequence number. Registers the chassis if it does not exist."""
    rows = transact({"op": "select", "table": "SB_Global", "where": [], "columns": ["nb_cfg"]})[0]["rows"]
    heartbeat = {"nb_cfg": rows[0]["nb_cfg"] if rows else 0, "nb_cfg_timestamp": int(time.time() * 1000)}
    # Like ovn-controller, report a time only for a new number. Neutron can then detect that ovn-northd has stopped.
    is_outdated = [*has_name, ["nb_cfg", "!=", heartbeat["nb_cfg"]]]
    found, _ = transact(
        {"op": "select", "table": "Chassis_Private", "where": has_name, "columns": ["name"]},
        {"op": "update", "table": "Chassis_Private", "where": is_outdated, "row": heartbeat},
    )
    if not found["rows"]:
        register()
        send_heartbeat()


def deregister_and_exit(*_: object) -> None:
    transact(*delete_chassis)
    sys.exit(0)


signal.signal(signal.SIGTERM, deregister_and_exit)
while True:
    try:
        send_heartbeat()
        open(os.environ["READY_FILE"], "w").close()
    except (OSError, RuntimeError) as error:
        print(error, flush=True)
    time.sleep(20)
