"""Applies the projects, accounts and role assignments of an inventory, and revokes those that it no longer has.

Keystone cannot mark a role assignment. Each project therefore lists the assignments that the inventory has granted in
its property RECORD. That list is in the same database as the assignments, so it stays correct after a restore.
"""

import contextlib
import functools
import json
from collections import defaultdict
from typing import Any

from keystoneauth1 import exceptions

from entries import INVENTORY, OWNER, OWNER_PREFIX, RejectedError, check_owner, entry, finish, keystone, request
from pods.keystone_client import POLICY_EXEMPTIONS, create_session, read_file

RECORD = "inventory_role_assignments"

assignments_by_project = defaultdict(list)
for each in request["assignments"]:
    assignments_by_project[each["project"].lower()].append(each)


@functools.cache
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
    declared = {key_of(each) for each in assignments_by_project[project["name"].lower()]}
    granted = project.get(RECORD, {})
    kept = {key: path for key, path in granted.items() if key in declared}
    kept_paths = set(kept.values())
    for key, path in granted.items():
        if path not in kept_paths:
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


def find_path(assignment: Any) -> str:
    actor = assignment["actor"]
    domain_id = find_id("domain", actor["domain"]) if "domain" in actor else "default"
    actor_id = find_id(actor["type"], actor["name"], domain_id=domain_id)
    return f"{actor['type']}s/{actor_id}/roles/{find_id('role', assignment['role'])}"


def grant_assignments(project: Any, assignments: list[Any]) -> None:
    prefix, granted, found = f"/projects/{project['id']}/", project.get(RECORD, {}), []
    for assignment in assignments:
        with entry(assignment["entry"]):
            key, path = key_of(assignment), find_path(assignment)
            if granted.get(key, path) != path:
                with contextlib.suppress(exceptions.NotFound):
                    keystone.request("DELETE", prefix + granted[key])
            found.append((assignment["entry"], key, path))
    # The record comes first, so that an interrupted run leaves no assignment that a later run cannot revoke.
    if found:
        update_project(project, {RECORD: {**granted, **{key: path for _, key, path in found}}})
    for spec_path, key, path in found:
        with entry(spec_path):
            try:
                keystone.request("HEAD", prefix + path)
            except exceptions.NotFound:
                keystone.request("PUT", prefix + path)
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
for name, managed in projects.items():
    # The failure of a project or an account is already reported.
    usable = [
        each
        for each in assignments_by_project[name]
        if each["entry"].startswith("projects") or each["entry"] in accounts
    ]
    with entry(f"projects[{managed['name']}]"):
        grant_assignments(managed, usable)
finish()
