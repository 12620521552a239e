"""Registers a service and its user in Keystone, or removes them.

Usage: catalog.py create|remove

`catalogJobFiles` renders the desired entry. The description of the catalog service names the resource that owns it.
"""

import json
import sys

from keystone_client import Keystone, create_session, read_file
from keystoneauth1 import exceptions

OWNER_PREFIX = "openstack-operator: "

entry = json.loads(read_file("/etc/catalog/catalog.json"))
name, service_type, owner = entry["name"], entry["type"], OWNER_PREFIX + entry["owner"]
keystone = Keystone(entry["auth_url"], read_file("/etc/catalog/admin-password"))
service = keystone.find_one("service", "type=" + service_type)
description = service.get("description", "") if service else ""
other_owner = description[len(OWNER_PREFIX) :] if description.startswith(OWNER_PREFIX) and description != owner else ""


def create() -> None:
    if other_owner:
        sys.exit(
            f"The catalog service of type {service_type} is already managed by {other_owner}. "
            "Use a different Keystone, or delete that resource and its catalog entry."
        )
    password = read_file("/etc/catalog/service-password")
    project = keystone.find_one("project", "name=service&domain_id=default")
    if project is None:
        sys.exit("Keystone has no project 'service'")
    options = {"ignore_password_expiry": True}
    desired_user = {"name": name, "domain_id": "default", "password": password, "enabled": True, "options": options}
    user = keystone.ensure("user", f"name={name}&domain_id=default", desired_user)
    roles_path = f"/projects/{project['id']}/users/{user['id']}/roles"
    for role_name in entry["roles"]:
        role = keystone.find_one("role", "name=" + role_name)
        if role is None:
            sys.exit(f"Keystone has no role '{role_name}'")
        keystone.request("PUT", f"{roles_path}/{role['id']}")
    try:
        create_session(entry["auth_url"], name, password, "service").get_token()
    except exceptions.Unauthorized:
        # Setting the password revokes all tokens of the user, so set it only if it differs.
        keystone.request("PATCH", f"/users/{user['id']}", user={"password": password})
        print("Updated the password of user", name)
    desired_service = {"type": service_type, "name": name, "description": owner, "enabled": True}
    service_id = keystone.ensure("service", "type=" + service_type, desired_service)["id"]
    keystone.ensure_endpoints(service_id, entry["region"], {"internal": entry["url"], "public": entry["public"]})


def remove() -> None:
    if other_owner:
        # Keep the user too, because the other resource uses the same user name.
        print(f"The catalog service of type {service_type} is managed by {other_owner}. Skipping its removal.")
        return
    if service:
        for endpoint in keystone.request("GET", f"/endpoints?service_id={service['id']}")["endpoints"]:
            keystone.request("DELETE", "/endpoints/" + endpoint["id"])
        keystone.request("DELETE", "/services/" + service["id"])
        print("Deleted service", name)
    if user := keystone.find_one("user", f"name={name}&domain_id=default"):
        keystone.request("DELETE", "/users/" + user["id"])
        print("Deleted user", name)


{"create": create, "remove": remove}[sys.argv[1]]()
