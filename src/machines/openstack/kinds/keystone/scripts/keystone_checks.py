"""The checks of Keystone. The login is in monitor.py, because it replaces the token that all checks use."""

from collections.abc import Iterator
from typing import Any

from pods.cloud_checks import Context, monitored


@monitored("keystone", "read")
def read_projects(context: Context) -> None:
    context.member.get("identity", "/auth/projects")


@monitored("keystone", "write", every=3)
def create_credential(context: Context) -> None:
    """Needs the credential key. The row is deleted at once, so that no rotation or restore depends on its key."""
    member = context.member
    fields = {"user_id": member.find_user_id(), "type": context.name}
    for leftover in member.list_all("identity", "/credentials", "credentials", **fields):
        member.call("identity", "DELETE", f"/credentials/{leftover['id']}")
    body = {"credential": {**fields, "project_id": member.find_project_id(), "blob": "This value is not secret"}}
    created = member.call("identity", "POST", "/credentials", json=body).json()["credential"]
    member.call("identity", "DELETE", f"/credentials/{created['id']}")


def find_keystone_drift(context: Context) -> Iterator[tuple[str, str, str]]:
    """Yields the service, the reason and the object for each difference from what the operator has registered."""

    def find(collection: str, **filters: str) -> Any:
        return context.admin.list_all("identity", "/" + collection, collection, **filters)

    def check_account(service: str, user_name: str, project_name: str, roles: list[str]) -> Iterator[Any]:
        users = find("users", name=user_name, domain_id="default")
        if not users:
            yield service, "UserMissing", f"user {user_name}"
        elif not users[0]["enabled"]:
            yield service, "Disabled", f"user {user_name}"
        for role in roles if users else []:
            if (users[0]["id"], role) not in list_assignments(project_name):
                yield service, "RoleMissing", f"role {role} of user {user_name}"

    assignments: dict[str, set[tuple[str, str]]] = {}

    def list_assignments(project_name: str) -> set[tuple[str, str]]:
        if project_name not in assignments:
            assignments[project_name] = {
                (each["user"]["id"], each["role"]["name"])
                for project in find("projects", name=project_name, domain_id="default")
                for each in find("role_assignments", include_names="true", **{"scope.project.id": project["id"]})
                if "user" in each
            }
        return assignments[project_name]

    catalog = find("services")
    endpoints = [each for each in find("endpoints") if each["region_id"] == context.admin.region]
    for service in context.settings["services"]:
        name, apis = service["name"], service.get("apis", [])
        found = [drift for api in apis for drift in compare_catalog_entry(api, catalog, endpoints)]
        # The Job that repairs Keystone's own endpoints fails if this user is disabled, or enables the user.
        if name == "keystone" and found:
            admins = find("users", name="admin", domain_id="default")
            found = [("Disabled", "user admin") for each in admins if not each["enabled"]] or found
        yield from ((name, *drift) for drift in found)
        if "roles" in service:
            yield from check_account(service["name"], service["name"], "service", service["roles"])
    if not set(roles := ["member", context.name]) <= set(context.service["memberRoles"]):
        yield from check_account("monitor", context.name, context.name, roles)


def compare_catalog_entry(api: Any, catalog: list[Any], endpoints: list[Any]) -> Iterator[tuple[str, str]]:
    entry = next((each for each in catalog if each["type"] == api["type"]), None)
    if entry is None or not entry["enabled"]:
        yield "ServiceMissing" if entry is None else "Disabled", f"service {api['type']}"
        return
    for interface, url in (("internal", api["url"]), ("public", api["public"])):
        found = [each for each in endpoints if each["service_id"] == entry["id"] and each["interface"] == interface]
        subject = f"{interface} endpoint of {api['type']}"
        if not found:
            yield "EndpointMissing", subject
        elif any(each["url"] != url for each in found):
            yield "EndpointChanged", subject
        elif not any(each["enabled"] for each in found):
            yield "Disabled", subject
