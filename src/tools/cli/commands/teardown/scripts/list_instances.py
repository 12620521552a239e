"""Prints the first instances of all projects, and their total number."""

from typing import Any

import openstack

MAX_LISTED = 20

compute = openstack.connect(app_name="kubectl-openstack", api_timeout=30).compute
servers: list[Any] = list(compute.servers(details=False, all_projects=True))
for server in servers[:MAX_LISTED]:
    print(f"{server.id} {server.name!r}")
print(f"Instances in all projects: {len(servers)}")
