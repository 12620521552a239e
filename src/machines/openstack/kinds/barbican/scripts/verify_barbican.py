"""The step of Barbican in `kubectl openstack verify`."""

from types import SimpleNamespace
from typing import Any

from barbican_checks import read_secrets, secret_path, update_secret
from pods.smoke_step import Run, Step


def list_secrets(run: Run, cloud: Any) -> list[Any]:
    try:
        found = read_secrets(run.context_of(cloud))
    except Exception as error:
        # If Barbican denies members all access, the project has no secret and can be deleted.
        if getattr(error, "http_status", None) == 403 and not run.passed.get("secret"):
            return []
        raise
    return [SimpleNamespace(name=secret["name"], path=secret_path(secret)) for secret in found]


def check_secret(run: Run) -> str:
    update_secret(run.context)
    return "Stored and read a secret"


def delete_secret(run: Run, cloud: Any, secret: Any) -> None:
    run.context_of(cloud).member.call("key-manager", "DELETE", secret.path)


STEP = Step(check_secret, list_secrets, delete_secret)
