"""The step of Designate in `kubectl openstack verify`."""

from types import SimpleNamespace
from typing import Any

from designate_checks import read_zones, update_zone
from pods.smoke_step import Run, Step


def list_zones(run: Run, cloud: Any) -> list[Any]:
    zones = read_zones(run.context_of(cloud))
    return [SimpleNamespace(name=zone["description"], path=f"/v2/zones/{zone['id']}") for zone in zones]


def delete_zone(run: Run, cloud: Any, zone: Any) -> None:
    run.context_of(cloud).member.call("dns", "DELETE", zone.path)


STEP = Step(lambda run: update_zone(run.context), list_zones, delete_zone)
