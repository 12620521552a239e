"""The base of the steps that services add to `kubectl openstack verify`. The module of each one defines `STEP`."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from pods.cloud_checks import Client, Context


@dataclass
class Run:
    """One run of the smoke test. Give each resource the name `context.name`, by which the cleanup finds it."""

    context: Context
    # The openstacksdk connection of the test user, and that user's password.
    member: Any
    password: str
    # The results of the earlier steps, and the objects that they have created, such as `image` and `server`.
    passed: dict[str, bool]
    created: dict[str, Any]
    # The internal URL of each service that has no catalog entry, by the name of its step.
    urls: dict[str, str]

    def context_of(self, cloud: Any) -> Context:
        """Returns the context for the project of the connection `cloud`, which can belong to an earlier run."""
        return Context(Client(cloud.session), self.context.admin, self.context.name)


@dataclass
class Step:
    # Returns the message of a successful step, or raises an exception.
    check: Callable[[Run], str]
    # Both receive a member's connection to the project. A resource needs the attribute `name`.
    list_resources: Callable[[Run, Any], Iterable[Any]] = lambda run, cloud: []
    delete: Callable[[Run, Any, Any], Any] = lambda run, cloud, resource: None
    # The earlier steps that must have passed.
    requires: tuple[str, ...] = ()
    # Set if the resources can be deleted only after the instances.
    is_used_by_instances: bool = False
