"""Deletes the compute services of the hosts in $HOSTS (separated by spaces) through the Nova API at $NOVA_URL.

Nova deletes a service together with its cell mapping, aggregate memberships and Placement resource provider. It rejects
the request while the host has instances. A service that is still up is skipped, because its process would keep running
without a service record until it restarts.

The termination message lists the retained hosts as HOST=up or HOST=servers, separated by commas, or is "none".
"""

import os
import signal
import sys
import time
from typing import Any

from keystone_client import create_session, read_file
from keystoneauth1 import exceptions

hosts = os.environ["HOSTS"].split()
services_url = os.environ["NOVA_URL"] + "/os-services"
session = create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")
signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before all compute services were deregistered"))


def call_api(method: str, path: str) -> Any:
    headers = {"OpenStack-API-Version": "compute 2.69"}
    return session.request(services_url + path, method, connect_retries=6, timeout=60, headers=headers)


retained = {}
# Nova reports a stopped service as up for another minute.
deadline = time.monotonic() + 120
while hosts:
    services = {each["host"]: each for each in call_api("GET", "?binary=nova-compute").json()["services"]}
    for host in list(hosts):
        service = services.get(host, {"state": "deleted"})
        if "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        if service["state"] == "up":
            if time.monotonic() < deadline:
                continue
            retained[host] = "up"
        elif service["state"] == "down":
            try:
                call_api("DELETE", f"/{service['id']}")
                print("Deleted the compute service of host", host)
            except exceptions.NotFound:
                pass
            except exceptions.Conflict as error:
                print(f"Cannot delete the compute service of host {host}: {error}")
                retained[host] = "servers"
        hosts.remove(host)
    if hosts:
        time.sleep(2)

message = ""
for host, reason in retained.items():
    # Kubernetes truncates a termination message to 4096 bytes.
    if len(message) < 3800:
        message += f",{host}={reason}"
with open("/dev/termination-log", "w", encoding="utf-8") as file:
    file.write(message[1:] or "none")
