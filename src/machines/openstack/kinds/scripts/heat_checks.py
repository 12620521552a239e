"""The checks of Heat. It has no write check, because each change of a stack adds rows."""

from typing import Any

from cloud_checks import Context, monitored


@monitored("heat", "read")
def read_stacks(context: Context) -> Any:
    """The API calls heat-engine through the message queue."""
    return context.member.get("orchestration", "/stacks")["stacks"]
