"""Applies the projects, accounts and role assignments of an inventory, and revokes those that it no longer has.

Keystone cannot mark a role assignment. Each project therefore lists the assignments that the inventory has granted in
its property RECORD. That list is in the same database as the assignments, so it stays correct after a restore.
"""

import contextlib
import json
from typing import Any

from keystoneauth1 import exceptions

from entries import INVENTORY, OWNER, OWNER_PREFIX, RejectedError, check_owner, entry, finish, keystone, request
from pods.keystone_client import POLICY_EXEMPTIONS, create_session, read_file

RECORD = "inventory_role_assignments"


def find_id(kind: str, name: str, **filters: str) -> str:
    found = keystone.list_all(f"/{kind}s", name=name, **filters)
    if len(found) != 1:
        raise RejectedError(f"Keystone has {len(found) or 'no'} {kind}s with the name '{name}'")
    return found[0]["id"]


def update_project(project: Any, fields: dict[str, Any]) -> None:
    if changes := {key: value for key, value in fields.items() if project.get(key) != value}:
        keystone.request("PATCH", "/projects/" + project["id"], project=changes)
        project.update(changes)
        print("Updated project", project["name"], sorted(changes))


def key_of(assignment: Any) -> str:
    """Identifies an assignment by names, so that a failed lookup is never mistaken for a removal."""
    actor = assignment["actor"]
    return json.dumps([actor["type"], actor.get("domain", "Default"), actor["name"], assignment["role"]])


def revoke_assignments(project: Any) -> None:
    declared = {key_of(each) for each in request["assignments"] if each["project"].lower() == project["name"].lower()}
    granted = project.get(RECORD, {})
    kept = {key: path for key, path in granted.items() if key in declared}
    for key, path in granted.items():
        if path not in kept.values():
            with contextlib.suppress(exceptions.NotFound):
                keystone.request("DELETE", f"/projects/{project['id']}/{path}")
            print("Revoked", key, "in project", project["name"])
    if kept != granted:
        update_project(project, {RECORD: kept})


def apply_project(desired: Any) -> Any:
    found = keystone.list_all("/projects", name=desired["name"], domain_id="default")
    if not found:
        fields = {"name": desired["name"], "domain_id": "default", "tags": [OWNER], **desired["fields"]}
        project = keystone.request("POST", "/projects", project=fields)["project"]
        print("Created project", desired["name"])
        return project
    project = found[0]
    check_owner(next((tag for tag in project["tags"] if tag.startswith(OWNER_PREFIX)), None), desired)
    if OWNER not in project["tags"]:
        # Someone else has written any list that the project already has.
        update_project(project, {"tags": [*project["tags"], OWNER], RECORD: {}})
    update_project(project, desired["fields"])
    return project


def apply_account(name: str) -> str:
    """Returns the ID of the user. An existing user is never adopted, because that would replace its password."""
    user_name, password = f"{name}@{INVENTORY}", read_file("/etc/passwords/" + name)
    found = keystone.list_all("/users", name=user_name, domain_id="default")
    if not found:
        fields = {"name": user_name, "domain_id": "default", "description": OWNER, "options": POLICY_EXEMPTIONS}
        user = keystone.request("POST", "/users", user={**fields, "password": password})["user"]
        print("Created user", user_name)
        return user["id"]
    user = found[0]
    if user.get("description") != OWNER:
        raise RejectedError(f"the user {user_name} exists, but this inventory did not create it. Use another name")
    if not user["enabled"]:
        raise RejectedError(f"the user {user_name} is disabled. To use the account, enable the user")
    keystone.ensure_password(user, password, create_session(keystone.url, user_name, password, ""))
    return user["id"]


def grant(project: Any, assignment: Any) -> None:
    actor = assignment["actor"]
    domain_id = find_id("domain", actor["domain"]) if "domain" in actor else "default"
    actor_id = find_id(actor["type"], actor["name"], domain_id=domain_id)
    path = f"{actor['type']}s/{actor_id}/roles/{find_id('role', assignment['role'])}"
    # The record comes first, so that an interrupted run leaves no assignment that a later run cannot revoke.
    granted, key = project.get(RECORD, {}), key_of(assignment)
    if granted.get(key, path) != path:
        with contextlib.suppress(exceptions.NotFound):
            keystone.request("DELETE", f"/projects/{project['id']}/{granted[key]}")
    update_project(project, {RECORD: {**granted, key: path}})
    try:
        keystone.request("HEAD", f"/projects/{project['id']}/{path}")
    except exceptions.NotFound:
        keystone.request("PUT", f"/projects/{project['id']}/{path}")
        print("Granted", key, "in project", project["name"])


for user in keystone.list_all("/users", domain_id="default", name__iendswith="@" + INVENTORY):
    account = user["name"].rpartition("@")[0]
    if user.get("description") == OWNER and account not in request["accounts"]:
        with entry(f"accounts[{account}]"):
            keystone.request("DELETE", "/users/" + user["id"])
            print("Deleted user", user["name"])
for owned in keystone.list_all("/projects", domain_id="default", tags=OWNER):
    with entry(f"projects[{owned['name']}]"):
        revoke_assignments(owned)

projects, accounts = {}, {}
for declared_project in request["projects"]:
    with entry(f"projects[{declared_project['name']}]"):
        projects[declared_project["name"].lower()] = apply_project(declared_project)
for account in request["accounts"]:
    with entry(f"accounts[{account}]"):
        accounts[f"accounts[{account}]"] = apply_account(account)
for each in request["assignments"]:
    # The failure of the project or the account is already reported.
    if each["project"].lower() in projects and (each["entry"].startswith("projects") or each["entry"] in accounts):
        with entry(each["entry"]):
            grant(projects[each["project"].lower()], each)
finish()
