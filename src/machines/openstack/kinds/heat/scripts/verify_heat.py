"""The step of Heat in `kubectl openstack verify`."""

import time
from types import SimpleNamespace
from typing import Any

from heat_checks import read_stacks
from pods.cloud_checks import CheckError, Client
from pods.smoke_step import Run, Step


def list_stacks(run: Run, cloud: Any) -> list[Any]:
    return [SimpleNamespace(name=stack["stack_name"], **stack) for stack in read_stacks(run.context_of(cloud))]


def call_heat(cloud: Any, method: str, path: str, **options: Any) -> Any:
    return Client(cloud.session).call("orchestration", method, f"/stacks{path}", **options)


def read_stack(cloud: Any, stack_id: str) -> Any:
    return call_heat(cloud, "GET", f"/{stack_id}?resolve_outputs=false").json()["stack"]


def wait_for_stack(cloud: Any, stack_id: str, status: str) -> None:
    deadline = time.monotonic() + 120
    while (stack := read_stack(cloud, stack_id))["stack_status"] != status:
        if stack["stack_status"].endswith("FAILED") or time.monotonic() > deadline:
            raise CheckError(f"The stack is in status {stack['stack_status']}: {stack['stack_status_reason']}")
        time.sleep(1)


def check_stack(run: Run) -> str:
    """A wait condition handle needs the engine, a trust, the stack domain and the stack user role."""
    template = {
        "heat_template_version": "2021-04-16",
        "resources": {"handle": {"type": "OS::Heat::WaitConditionHandle"}},
    }
    body = {"stack_name": run.context.name, "template": template}
    stack = call_heat(run.member, "POST", "", json=body).json()["stack"]
    wait_for_stack(run.member, stack["id"], "CREATE_COMPLETE")
    return "Created a stack with a wait condition handle"


def delete_stack(run: Run, cloud: Any, stack: Any) -> None:
    call_heat(cloud, "DELETE", f"/{stack.name}/{stack.id}")
    wait_for_stack(cloud, stack.id, "DELETE_COMPLETE")


STEP = Step(check_stack, list_stacks, delete_stack)
