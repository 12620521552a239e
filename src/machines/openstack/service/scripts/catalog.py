"""Registers a service and its user in Keystone, or removes them.

Usage: catalog.py create|remove

`catalogJobFiles` renders the desired entry. The description of the catalog service names the resource that owns it.
"""

import json
import sys
from pathlib import Path
from typing import Any

import pods.without_profiler

from keystoneauth1.identity import v3

from pods.keystone_client import Keystone, create_session, read_file

OWNER_PREFIX = "openstack-operator: "
ENTRY_FILE = Path("/etc/catalog/catalog.json")

entry = json.loads(read_file(str(ENTRY_FILE)))
name, owner = entry["name"], OWNER_PREFIX + entry["owner"]
apis = [entry, *entry.get("other_apis", [])]
keystone = Keystone(entry["auth_url"], read_file("/etc/catalog/admin-password"))
services = [service for api in apis if (service := keystone.find_one("service", "type=" + api["type"]))]
conflicts = [
    f"The catalog service of type {service['type']} is managed by {description[len(OWNER_PREFIX) :]}."
    for service in services
    if (description := service.get("description") or "").startswith(OWNER_PREFIX) and description != owner
]


def create_domain(desired: Any) -> None:
    query = "name=" + desired["name"]
    # An existing domain keeps its description, so that `remove_domain` does not delete it.
    ownership = {} if keystone.find_one("domain", query) else {"description": owner}
    domain_id = keystone.ensure("domain", query, {"name": desired["name"], **ownership})["id"]
    for role_name in desired["roles"]:
        keystone.ensure("role", "name=" + role_name, {"name": role_name})
    password = read_file(str(ENTRY_FILE.with_name("domain-password")))
    user = keystone.ensure_user(desired["admin"], domain_id, password)
    keystone.grant_role("/domains/" + domain_id, user, "admin")
    session = create_session(entry["auth_url"], user["name"], password, "")
    session.auth = v3.Password(
        entry["auth_url"], username=user["name"], password=password, user_domain_id=domain_id, domain_id=domain_id
    )
    keystone.ensure_password(user, password, session)


def create_service_user(password: str) -> None:
    project = keystone.find_one("project", "name=service&domain_id=default")
    if project is None:
        sys.exit("Keystone has no project 'service'")
    user = keystone.ensure_user(name, "default", password)
    for role_name in entry["roles"]:
        keystone.grant_role("/projects/" + project["id"], user, role_name)
    keystone.ensure_password(user, password, create_session(entry["auth_url"], name, password, "service"))


def create_isolated_users(password: str) -> None:
    """Gives each user one role in a dedicated project, and none in the project `service`."""
    project = keystone.ensure_project(name)
    service_project = keystone.find_one("project", "name=service&domain_id=default")
    for user_name, role_name in entry["isolated_users"].items():
        keystone.ensure("role", "name=" + role_name, {"name": role_name})
        user = keystone.ensure_user(user_name, "default", password)
        keystone.grant_role("/projects/" + project["id"], user, role_name)
        # A backup of version 0.2.0 contains such roles.
        path = f"/projects/{service_project['id']}/users/{user['id']}/roles"
        for role in keystone.list_all(path):
            keystone.request("DELETE", f"{path}/{role['id']}")
        keystone.ensure_password(user, password, create_session(entry["auth_url"], user_name, password, name))


def create() -> None:
    if conflicts:
        sys.exit(f"{conflicts[0]} Use a different Keystone, or delete that resource and its catalog entry.")
    password = read_file("/etc/catalog/service-password")
    (create_isolated_users if "isolated_users" in entry else create_service_user)(password)
    if "domain" in entry:
        create_domain(entry["domain"])
    for api in apis:
        desired_service = {"type": api["type"], "name": api["name"], "description": owner}
        service_id = keystone.ensure("service", "type=" + api["type"], desired_service)["id"]
        keystone.ensure_endpoints(service_id, entry["region"], {"internal": api["url"], "public": api["public"]})


def remove_user(user_name: str, domain_id: str) -> None:
    if user := keystone.find_one("user", f"name={user_name}&domain_id={domain_id}"):
        keystone.request("DELETE", "/users/" + user["id"])
        print("Deleted user", user_name)


def remove_domain(desired: Any) -> None:
    domain = keystone.find_one("domain", "name=" + desired["name"])
    if domain is None:
        return
    remove_user(desired["admin"], domain["id"])
    if domain.get("description") == owner:
        keystone.request("PATCH", "/domains/" + domain["id"], domain={"enabled": False})
        keystone.request("DELETE", "/domains/" + domain["id"])
        print("Deleted domain", desired["name"])


def remove() -> None:
    if conflicts:
        # Keep the user too, because the other resource uses the same user name.
        print(conflicts[0], "Skipping its removal.")
        return
    if "domain" in entry:
        remove_domain(entry["domain"])
    for service in services:
        for endpoint in keystone.list_all("/endpoints", service_id=service["id"]):
            keystone.request("DELETE", "/endpoints/" + endpoint["id"])
        keystone.request("DELETE", "/services/" + service["id"])
        print("Deleted service", service["type"])
    keystone.delete_node_users(name)
    for user_name in entry.get("isolated_users", [name]):
        remove_user(user_name, "default")


{"create": create, "remove": remove}[sys.argv[1]]()
