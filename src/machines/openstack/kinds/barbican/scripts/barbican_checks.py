"""The checks of Barbican."""

import time
from typing import Any

from pods.cloud_checks import CheckError, Context, ensure_one, monitored


def secret_path(secret: Any) -> str:
    return "/v1/secrets/" + str(secret["secret_ref"]).rpartition("/")[2]


@monitored("barbican", "read")
def read_secrets(context: Context) -> Any:
    return context.member.list_all("key-manager", "/v1/secrets", "secrets")


@monitored("barbican", "write", every=2)
def update_secret(context: Context) -> None:
    """Also reads the payload, which needs the key encryption key."""

    def call(method: str, path: str, **options: Any) -> Any:
        return context.member.call("key-manager", method, path, **options)

    payload = f"This value of {context.name} is not secret"
    body = {"name": context.name, "payload": payload, "payload_content_type": "text/plain"}
    secret = ensure_one(
        [each for each in read_secrets(context) if each["name"] == context.name],
        lambda: call("POST", "/v1/secrets", json=body).json(),
        lambda secret: call("DELETE", secret_path(secret)),
    )
    path = secret_path(secret)
    call("PUT", f"{path}/metadata", json={"metadata": {"checked-at": str(int(time.time()))}})
    try:
        stored = call("GET", f"{path}/payload", headers={"Accept": "text/plain"}).text
    except Exception as error:
        # The key of this secret may be lost, although new secrets work.
        if getattr(error, "http_status", None) in (404, 500) and context.may_replace():
            call("DELETE", path)
        raise
    if stored != payload:
        raise CheckError("The secret that Barbican returned differs from the stored secret")
