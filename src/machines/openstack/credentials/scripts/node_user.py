"""Manages the Keystone users of the compute nodes, as the user $SERVICE_USER at $AUTH_URL.

Usage: node_user.py grant|revoke ROLE...

`grant` creates the user $CREDENTIAL with the roles. `revoke` deletes all other node users.
"""

import os
import sys

from pods.keystone_client import (
    NODE_USER_DESCRIPTION,
    POLICY_EXEMPTIONS,
    Keystone,
    create_session,
    read_file,
)
from pods.result import report_success

url, service, name = os.environ["AUTH_URL"], os.environ["SERVICE_USER"], os.environ["CREDENTIAL"]
keystone = Keystone(url, read_file("/etc/catalog/service-password"), service, "service")

# Neither a password policy nor one compromised node may lock out the other nodes.
OPTIONS = {**POLICY_EXEMPTIONS, "lock_password": True}


def grant() -> None:
    password = read_file("/etc/catalog/secret")
    desired = {
        "name": name,
        "domain_id": "default",
        "description": NODE_USER_DESCRIPTION,
        "password": password,
        "options": OPTIONS,
    }
    user = keystone.ensure("user", f"name={name}&domain_id=default", desired)
    path = "/users/" + user["id"]
    for role_name in sys.argv[2:]:
        role = keystone.ensure("role", "name=" + role_name, {"name": role_name})
        keystone.request("PUT", f"/projects/{keystone.session.get_project_id()}{path}/roles/{role['id']}")
    keystone.ensure_password(user, password, create_session(url, name, password, "service"), OPTIONS)


if sys.argv[1] == "grant":
    grant()
    if not keystone.list_node_users(service, keep=name):
        report_success(isOnlyCredential=True)
elif sys.argv[1] == "revoke":
    keystone.delete_node_users(service, keep=name)
else:
    sys.exit("the argument must be grant or revoke")
