"""The base of the checks that the monitor and `kubectl openstack verify` run. Each service has a module with its own.

A check receives a `Context`, and raises an exception if it fails. It must leave a bounded number of database rows, so
it updates one long-lived object with the name `context.name`, or creates objects whose rows are really deleted.
"""

import re
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Optional, TypeVar

from pods.paging import list_all

# The name, the labels and the value of a gauge.
Sample = tuple[str, dict[str, str], float]
Function = TypeVar("Function", bound=Callable[..., Any])


class CheckError(Exception):
    """A failure whose message needs no further diagnosis. `cause` is one of `checkCauses` in result.ts."""

    def __init__(self, message: str, cause: str = "WrongResult") -> None:
        super().__init__(message)
        self.cause = cause


class CannotCheckError(Exception):
    """A prerequisite is missing, so the check proves nothing about its service."""


class Client:
    """Sends requests to the internal endpoints in the catalog of a keystoneauth1 session."""

    def __init__(self, session: Any, region: Optional[str] = None) -> None:
        self.session, self.region = session, region

    def find_project_id(self) -> str:
        return str(self.session.get_project_id())

    def find_user_id(self) -> str:
        return str(self.session.get_user_id())

    def find_url(self, service: str) -> str:
        """Skips version discovery, because Barbican's version document links to the public endpoint."""
        return str(self.session.get_endpoint(service_type=service, interface="internal", region_name=self.region))

    def call(self, service: str, method: str, path: str, **options: Any) -> Any:
        return self.session.request(self.find_url(service) + path, method, **options)

    def get(self, service: str, path: str, **options: Any) -> Any:
        return self.call(service, "GET", path, **options).json()

    def list_all(self, service: str, path: str, key: str, headers: Any = None, **filters: Any) -> list[Any]:
        return list_all(lambda page: self.get(service, page, headers=dict(headers or {})), path, key, **filters)

    def probe(self, service: str) -> str:
        """Describes how the endpoint of the service responds."""
        try:
            status = self.call(service, "GET", "", authenticated=False, raise_exc=False).status_code
            return f"{self.find_url(service)} returns HTTP {status}"
        except Exception as error:
            return describe_error(error)


@dataclass
class Context:
    member: Client
    # In the monitor, this client can only read the `adminPaths` that the services declare.
    admin: Client
    name: str
    # The entry of the service in the monitor's settings, and all settings.
    service: dict[str, Any] = field(default_factory=dict)
    settings: dict[str, Any] = field(default_factory=dict)
    replaced_at: float = float("-inf")

    def may_replace(self, seconds: float = 3600) -> bool:
        """Allows a check to replace a broken object once per period, because each replacement leaves rows behind."""
        if time.monotonic() < self.replaced_at + seconds:
            return False
        self.replaced_at = time.monotonic()
        return True


# Maps a service and a name to the function, and to its period as a multiple of `spec.monitor.interval`.
CHECKS: dict[tuple[str, str], tuple[Callable[[Context], Any], int]] = {}
COLLECTORS: dict[tuple[str, str], Callable[[Context], Iterable[Sample]]] = {}


def monitored(service: str, name: str, every: int = 1) -> Callable[[Function], Function]:
    """Declares a check that the monitor runs at every `every`th interval."""

    def register(function: Function) -> Function:
        CHECKS[service, name] = function, every
        return function

    return register


def collected(service: str, name: str) -> Callable[[Function], Function]:
    """Declares a function that yields metrics."""

    def register(function: Function) -> Function:
        COLLECTORS[service, name] = function
        return function

    return register


def describe_error(error: Exception) -> str:
    """Returns one line. A connection error is shortened to its cause."""
    if (status := getattr(error, "http_status", None)) and (url := getattr(error, "url", None)):
        body = getattr(getattr(error, "response", None), "text", "")
        detail = re.search(r'"(?:message|faultstring|detail|description)": *"(.+?)(?:\\n|<|(?<!\\)")', body)
        return f"{url.partition('?')[0]} returns HTTP {status}" + (f": {detail[1]}" if detail else "")
    text = " ".join(str(error).split()) or type(error).__name__
    return re.sub(r""": HTTPS?ConnectionPool.*?(\[Errno [^'")]+|Read timed out).*""", r": \1", text)


def ensure_one(found: list[Any], create: Callable[[], Any], delete: Callable[[Any], Any]) -> Any:
    """Returns the only object of a check. Duplicates arise if the response to a creation is lost."""
    for duplicate in found[1:]:
        delete(duplicate)
    return found[0] if found else create()


def poll(seconds: float = 120) -> Iterator[bool]:
    """Yields once a second, without end. The value is true when the time is up."""
    deadline = time.monotonic() + seconds
    while True:
        yield time.monotonic() > deadline
        time.sleep(1)


def list_down(services: list[Any], binaries: Iterable[str]) -> list[str]:
    """Returns the binaries of which no process is up. `services` is the service list of an API."""
    return [name for name in binaries if not any(each["binary"] == name and each["state"] == "up" for each in services)]


def sample_services(service: str, services: list[Any]) -> Iterator[Sample]:
    for each in services:
        if each["status"] == "enabled":
            labels = {"service": service, "binary": each["binary"], "host": each["host"]}
            yield "openstack_service_up", labels, each["state"] == "up"
