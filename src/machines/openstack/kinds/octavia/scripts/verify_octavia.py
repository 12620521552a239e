"""The step of Octavia in `kubectl openstack verify`."""

from types import SimpleNamespace
from typing import Any

from octavia_checks import delete_load_balancer, read_load_balancers, update_load_balancer
from pods.smoke_step import Run, Step


def list_load_balancers(run: Run, cloud: Any) -> list[Any]:
    return [SimpleNamespace(**each) for each in read_load_balancers(run.context_of(cloud))]


def check_load_balancer(run: Run) -> str:
    update_load_balancer(run.context)
    return "Created and updated a load balancer"


def delete(run: Run, cloud: Any, load_balancer: Any) -> None:
    delete_load_balancer(run.context_of(cloud), load_balancer.id)


STEP = Step(check_load_balancer, list_load_balancers, delete, requires=("network",))
