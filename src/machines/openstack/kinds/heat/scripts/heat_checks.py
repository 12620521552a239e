"""The checks of Heat."""

from typing import Any

from pods.cloud_checks import Context, monitored


@monitored("heat", "read")
def read_stacks(context: Context) -> Any:
    """The API calls heat-engine through the message queue."""
    return context.member.list_all("orchestration", "/stacks", "stacks")


@monitored("heat", "write", every=3)
def replace_software_config(context: Context) -> None:
    """Heat really deletes the row of a software configuration. Each change of a stack would add rows."""
    member = context.member
    for config in member.list_all("orchestration", "/software_configs", "software_configs"):
        member.call("orchestration", "DELETE", f"/software_configs/{config['id']}")
    body = {"name": context.name, "group": "script", "config": ""}
    member.call("orchestration", "POST", "/software_configs", json=body)
