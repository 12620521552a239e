"""Keystone client for Jobs.

The `ensure` methods are idempotent: they read the current state and change only what differs. A request that Keystone
rejects raises a keystoneauth1 exception, which fails the Job.
"""

import contextlib
import sys
import time
from typing import Any, Optional
from urllib.parse import parse_qsl

import pods.without_profiler

from keystoneauth1 import exceptions
from keystoneauth1.identity import v3
from keystoneauth1.session import Session

from pods.paging import list_all

NODE_USER_DESCRIPTION = "openstack-operator: compute nodes"
REQUEST_TIMEOUT_SECONDS = 120
# Packets to a new Service can be dropped. The kernel would then wait for more than two minutes before a retry.
CONNECT_TIMEOUT_SECONDS = 15
# The user options that exempt an account from the policies for people. Send them in every request that sets a password,
# so that `exempt_passwords.py` applies.
POLICY_EXEMPTIONS = {
    "ignore_change_password_upon_first_use": True,
    "ignore_lockout_failure_attempts": True,
    "ignore_password_expiry": True,
    "ignore_user_inactivity": True,
}
# Disables those policies in a process that loads Keystone. oslo.config prefers these variables to its files. The
# numeric options do not accept zero.
WITHOUT_POLICIES_ENV = {
    "OS_SECURITY_COMPLIANCE__PASSWORD_REGEX": "^",
    "OS_SECURITY_COMPLIANCE__CHANGE_PASSWORD_UPON_FIRST_USE": "false",
    "OS_SECURITY_COMPLIANCE__LOCKOUT_FAILURE_ATTEMPTS": "2147483647",
    "OS_SECURITY_COMPLIANCE__DISABLE_USER_ACCOUNT_DAYS_INACTIVE": "36500",
}


def read_file(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def create_session(url: str, username: str, password: str, project: str) -> Session:
    """Returns a session for a user and a project in the default domain. It authenticates on first use."""
    domains = {"user_domain_id": "default", "project_domain_id": "default"}
    auth = v3.Password(url, username=username, password=password, project_name=project, **domains)
    return Session(auth=auth, timeout=REQUEST_TIMEOUT_SECONDS)


def authenticate(session: Session) -> None:
    """Requests a token. Retries for five minutes, because Keystone may be restarting or too busy to be ready."""
    # Only the connection has a short timeout. Repeating a slow login would add to the load on Keystone.
    session.timeout = (CONNECT_TIMEOUT_SECONDS, REQUEST_TIMEOUT_SECONDS)
    deadline = time.monotonic() + 300
    while True:
        try:
            session.get_token()
            return
        except (exceptions.ConnectFailure, exceptions.RetriableConnectionFailure) as error:
            if time.monotonic() > deadline:
                sys.exit(f"Keystone is unreachable: {error}")
            time.sleep(0.5)


class Keystone:
    def __init__(self, url: str, password: str, user: str = "admin", project: str = "admin") -> None:
        self.url = url
        self.session = create_session(url, user, password, project)
        # The users that this client has created with a password and the exemptions. A test login would hash it again.
        self.new_users: set[str] = set()
        authenticate(self.session)

    def request(self, method: str, path: str, **body: Any) -> Any:
        """Returns the parsed response body, or None if it is empty."""
        reply = self.session.request(self.url + path, method, json=body or None, authenticated=True, connect_retries=9)
        return reply.json() if reply.content else None

    def list_all(self, path: str, **filters: str) -> list[Any]:
        return list_all(lambda page: self.request("GET", page), path, path.rpartition("/")[2], **filters)

    def find_one(self, kind: str, query: str) -> Any:
        """Returns the object that matches the query, or None. Exits if several objects match."""
        found = self.list_all(f"/{kind}s", **dict(parse_qsl(query, keep_blank_values=True)))
        if (count := len(found)) > 1:
            sys.exit(f"Expected one {kind} matching {query} in Keystone, but found {count}. Delete the duplicates.")
        return found[0] if found else None

    def ensure(self, kind: str, query: str, body: dict[str, Any]) -> Any:
        """Returns the object that matches the query. Creates it, or updates the fields that differ from `body`."""
        found = self.find_one(kind, query)
        if found is None:
            print("Created", kind, query)
            created = self.request("POST", f"/{kind}s", **{kind: body})[kind]
            if "password" in body and POLICY_EXEMPTIONS.items() <= body.get("options", {}).items():
                self.new_users.add(created["id"])
            return created
        changes = {name: value for name, value in body.items() if name in found and found[name] != value}
        if changes:
            print("Updated", kind, query, sorted(changes))
            self.request("PATCH", f"/{kind}s/{found['id']}", **{kind: changes})
        return found

    def ensure_user(self, name: str, domain_id: str, password: str) -> Any:
        """Creates a user with the password. An existing user keeps its password, and stays disabled if it is."""
        desired = {"name": name, "domain_id": domain_id, "password": password, "options": POLICY_EXEMPTIONS}
        return self.ensure("user", f"name={name}&domain_id={domain_id}", desired)

    def ensure_project(self, name: str) -> Any:
        return self.ensure("project", f"name={name}&domain_id=default", {"name": name, "domain_id": "default"})

    def grant_role(self, scope_path: str, user: Any, role_name: str) -> None:
        role = self.find_one("role", "name=" + role_name)
        if role is None:
            sys.exit(f"Keystone has no role '{role_name}'")
        self.request("PUT", f"{scope_path}/users/{user['id']}/roles/{role['id']}")

    def ensure_password(self, user: Any, password: str, session: Session, options: Any = POLICY_EXEMPTIONS) -> None:
        """Sets the password if `session` cannot log in with it. Setting it revokes all tokens of the user."""
        if user["id"] in self.new_users:
            return
        try:
            authenticate(session)
        except exceptions.Unauthorized:
            self.request("PATCH", f"/users/{user['id']}", user={"password": password, "options": options})
            print("Updated the password of user", user["name"])

    def ensure_application_credential(self, name: str, secret: str, access_rules: Optional[list[Any]] = None) -> None:
        """Gives the logged-in user this credential. Keystone cannot update one, so a different one is replaced."""

        def summarize(rules: Optional[list[Any]]) -> set[tuple[str, ...]]:
            return {(rule["service"], rule["method"], rule["path"]) for rule in rules or []}

        path = f"/users/{self.session.get_user_id()}/application_credentials"
        for found in self.list_all(path, name=name):
            auth = v3.ApplicationCredential(
                self.url, application_credential_id=found["id"], application_credential_secret=secret
            )
            with contextlib.suppress(exceptions.Unauthorized):
                authenticate(Session(auth=auth))
                if summarize(found.get("access_rules")) == summarize(access_rules):
                    return
            self.request("DELETE", f"{path}/{found['id']}")
        restriction = {"access_rules": access_rules} if access_rules else {}
        self.request("POST", path, application_credential={"name": name, "secret": secret, **restriction})
        print("Created application credential", name)

    def list_node_users(self, service: str, keep: str = "") -> list[Any]:
        """Returns the users that `node_user.py` created for the service, except the user named `keep`."""
        prefix = f"{service}-node-"
        # Keystone applies a case-sensitive filter to one page at a time, so an empty page would not be the last one.
        users = self.list_all("/users", domain_id="default", name__istartswith=prefix)
        others = [user for user in users if user["name"].startswith(prefix) and user["name"] != keep]
        return [user for user in others if user.get("description") == NODE_USER_DESCRIPTION]

    def delete_node_users(self, service: str, keep: str = "") -> None:
        for user in self.list_node_users(service, keep):
            self.request("DELETE", "/users/" + user["id"])
            print("Deleted user", user["name"])

    def ensure_endpoints(self, service_id: str, region: str, urls_by_interface: dict[str, str]) -> None:
        """Ensures that the service has exactly one endpoint for each given interface in the region."""
        endpoints = self.list_all("/endpoints", service_id=service_id)
        for interface, url in urls_by_interface.items():
            desired = {"service_id": service_id, "interface": interface, "region_id": region, "url": url}
            existing = [each for each in endpoints if each["interface"] == interface and each["region_id"] == region]
            if not existing:
                self.request("POST", "/endpoints", endpoint=desired)
                print("Created endpoint", interface)
            elif existing[0]["url"] != url:
                self.request("PATCH", "/endpoints/" + existing[0]["id"], endpoint={"url": url})
                print("Updated endpoint", interface)
            for duplicate in existing[1:]:
                self.request("DELETE", "/endpoints/" + duplicate["id"])
                print("Deleted duplicate endpoint", interface)
