"""The checks of Designate. Its API calls designate-central through the message queue."""

import time
from typing import Any

from pods.cloud_checks import CheckError, Context, ensure_one, monitored, poll


@monitored("designate", "read")
def read_zones(context: Context) -> Any:
    return context.member.list_all("dns", "/v2/zones", "zones")


@monitored("designate", "write", every=5)
def update_zone(context: Context) -> str:
    """Designate reports a record as ACTIVE only after the DNS servers serve it."""

    def call(method: str, path: str, **options: Any) -> Any:
        return context.member.call("dns", method, path, **options)

    def wait_until_served(path: str) -> None:
        for is_late in poll():
            if (found := call("GET", path).json())["status"] == "ACTIVE":
                return
            if is_late:
                raise CheckError(f"The DNS servers do not serve {found['name']}, which is in status {found['status']}")

    name = f"{context.name}.invalid."
    zone = next((each for each in read_zones(context) if each["name"] == name), None)
    if zone is None:
        try:
            body = {"name": name, "email": "hostmaster@example.org", "description": context.name}
            zone = call("POST", "/v2/zones", json=body).json()
        except Exception as error:
            if "invalid_zone_name" not in getattr(getattr(error, "response", None), "text", ""):
                raise
            return f"Skipped, because Designate does not allow the zone {name}"
    path = f"/v2/zones/{zone['id']}"
    wait_until_served(path)
    recordset = ensure_one(
        context.member.list_all("dns", f"{path}/recordsets", "recordsets", type="TXT"),
        lambda: call("POST", f"{path}/recordsets", json={"name": name, "type": "TXT", "records": ['"0"']}).json(),
        lambda recordset: call("DELETE", f"{path}/recordsets/{recordset['id']}"),
    )
    path += f"/recordsets/{recordset['id']}"
    call("PUT", path, json={"records": [f'"{int(time.time())}"']})
    wait_until_served(path)
    return "Created a zone, and added a record that the DNS servers serve"
