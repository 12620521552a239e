"""Applies the flavors, networks, host aggregates and quotas of an inventory. It deletes no object."""

import contextlib
import functools
import ipaddress
import json
from typing import Any
from urllib.parse import urlencode

from entries import (
    OWNER,
    RejectedError,
    call,
    check_fixed,
    check_owner,
    connect,
    entry,
    finish,
    keystone,
    list_changes,
    list_objects,
    request,
    select_one,
)

AGGREGATE_MARKER = "inventory"
QUOTA_APIS = {
    "compute": ("/os-quota-sets/", "quota_set"),
    "network": ("/quotas/", "quota"),
    "block_storage": ("/os-quota-sets/", "quota_set"),
}

cloud = connect()


@functools.cache
def list_flavors() -> dict[str, Any]:
    return {each.name.lower(): each for each in cloud.compute.flavors()}


@functools.cache
def list_aggregates() -> dict[str, Any]:
    return {each["name"]: each for each in list_objects(cloud.compute, "/os-aggregates", "aggregates")}


@functools.cache
def find_project(name: str) -> Any:
    return keystone.find_one("project", urlencode({"name": name, "domain_id": "default"}))


def apply_flavor(desired: Any) -> None:
    name = desired["name"]
    flavor = list_flavors().get(name.lower())
    if flavor is None:
        flavor = cloud.compute.create_flavor(name=name, description=OWNER, **desired["fixed"])
        print("Created flavor", name)
    check_owner(flavor.description, desired)
    check_fixed(flavor.to_dict(), desired["fixed"])
    if flavor.description != OWNER:
        call(cloud.compute, "PUT", "/flavors/" + flavor.id, {"flavor": {"description": OWNER}}, microversion="2.55")
        print("Adopted flavor", name)
    if changes := list_changes(flavor.extra_specs or {}, desired["properties"]):
        cloud.compute.create_flavor_extra_specs(flavor, changes)
        print("Updated flavor", name, sorted(changes))


def normalize(fields: Any) -> Any:
    """Returns a value in which addresses and the order of pools do not depend on the notation."""
    if isinstance(fields, dict):
        return {key: normalize(value) for key, value in fields.items()}
    if isinstance(fields, list):
        items = [normalize(each) for each in fields]
        is_unordered = any(isinstance(each, dict) for each in items)
        return sorted(items, key=lambda each: json.dumps(each, sort_keys=True)) if is_unordered else items
    if isinstance(fields, str) and ("." in fields or ":" in fields):
        with contextlib.suppress(ValueError):
            return str(ipaddress.ip_network(fields, strict=False) if "/" in fields else ipaddress.ip_address(fields))
    return fields


def apply_neutron_object(kind: str, desired: Any, **parent: str) -> str:
    """Applies a network or a subnet, and returns its ID. The names of other projects are irrelevant."""
    name, fixed, fields = desired["name"], normalize(desired["fixed"]), normalize(desired["fields"])
    identity = {"name": name, "project_id": keystone.session.get_project_id(), **parent}
    fields["description"] = OWNER
    live = select_one(list_objects(cloud.network, f"/{kind}s", f"{kind}s", **identity), "description")
    if live is None:
        live = call(cloud.network, "POST", f"/{kind}s", {kind: {**identity, **fixed, **fields}})[kind]
        print("Created", kind, name)
    check_owner(live["description"], desired)
    check_fixed(normalize(live), fixed)
    if changes := list_changes(normalize(live), fields):
        call(cloud.network, "PUT", f"/{kind}s/{live['id']}", {kind: changes})
        print("Updated", kind, name, sorted(changes))
    return live["id"]


def apply_network(desired: Any) -> None:
    network_id = apply_neutron_object("network", desired)
    for subnet in desired["subnets"]:
        with entry(f"networks[{desired['name']}].subnets[{subnet['name']}]"):
            apply_neutron_object("subnet", subnet, network_id=network_id)


def apply_aggregate(desired: Any) -> None:
    if AGGREGATE_MARKER in desired["properties"]:
        raise RejectedError(f"properties must not contain {AGGREGATE_MARKER}")
    # Nova cannot create an aggregate with metadata. Until it has the marker, a temporary name identifies it.
    name, temporary_name = desired["name"], f"{desired['name']} ({OWNER})"
    existing = list_aggregates()
    if name in existing:
        live = existing[name]
        check_owner(live["metadata"].get(AGGREGATE_MARKER), desired)
    else:
        body = {"aggregate": {"name": temporary_name}}
        live = existing.get(temporary_name) or call(cloud.compute, "POST", "/os-aggregates", body)["aggregate"]
    path = f"/os-aggregates/{live['id']}"
    if changes := list_changes(live.get("metadata", {}), {**desired["properties"], AGGREGATE_MARKER: OWNER}):
        call(cloud.compute, "POST", path + "/action", {"set_metadata": {"metadata": changes}})
        print("Updated aggregate", name, sorted(changes))
    if live["name"] != name:
        call(cloud.compute, "PUT", path, {"aggregate": {"name": name}})
        print("Created aggregate", name)
    hosts = set(live.get("hosts", []))
    for host in sorted(hosts ^ set(desired.get("hosts", hosts))):
        with entry(f"aggregates[{name}]"):
            action = "remove_host" if host in hosts else "add_host"
            call(cloud.compute, "POST", path + "/action", {action: {"host": host}})
            print("Updated aggregate", name, action, host)


def apply_quotas(desired: Any) -> None:
    project = find_project(desired["project"])
    if project is None or OWNER not in project["tags"]:
        raise RuntimeError("the inventory does not manage this project yet. See the condition IdentityApplied")
    service, (prefix, key) = getattr(cloud, desired["service"]), QUOTA_APIS[desired["service"]]
    if changes := list_changes(call(service, "GET", prefix + project["id"])[key], desired["limits"]):
        call(service, "PUT", prefix + project["id"], {key: changes})
        print("Updated quotas of project", desired["project"], sorted(changes))


for section, apply in (("flavors", apply_flavor), ("networks", apply_network), ("aggregates", apply_aggregate)):
    for declared in request[section]:
        with entry(f"{section}[{declared['name']}]"):
            apply(declared)
for declared in request["quotas"]:
    with entry(f"projects[{declared['project']}].quotas"):
        apply_quotas(declared)
finish()
