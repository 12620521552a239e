"""Checks the cloud as a project member, writes the result to $RESULT_CONFIG_MAP, and serves metrics on $METRICS_PORT.

The arguments are the modules with the checks of the services.

result.ts defines the result. The key `settings.json` of the same ConfigMap is a JSON object:
  interval        The seconds between two reads.
  failureSeconds  How long a check must fail to get the status Failed, and how long drift must last to be reported.
  services        [{name, url} or {name, type, usesMessaging, apis: [{type, url, public}], roles}]
  instance        {image, flavor, interval}. Optional.
  readinessPath   The path at which an API reports the state of its database.
  broker          {host, port} of RabbitMQ's metrics. Optional.
  round           Optional. A new value repeats the login, and then the other checks. The result then has this value.

Each check runs in its own thread, so a hanging API delays neither the other checks nor the result.
"""

import calendar
import contextlib
import importlib
import json
import os
import re
import signal
import socket
import ssl
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http.client import RemoteDisconnected
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Optional
from urllib.parse import urljoin

import requests
from keystoneauth1 import exceptions
from keystoneauth1.identity import v3
from keystoneauth1.session import Session

from keystone_checks import find_keystone_drift
from nova_checks import check_instance
from pods.cloud_checks import CHECKS, COLLECTORS, CannotCheckError, CheckError, Client, Context, Sample, describe_error

REQUEST_SECONDS = 20
RETRY_SECONDS = 20
# A request has no overall timeout, and the longest check waits for six minutes.
HUNG_SECONDS = 600
# The settings are reread this often. The Pod is ready while the last exchange is at most `CURRENT_SECONDS` old.
SYNC_SECONDS = 15
CURRENT_SECONDS = 120
# Keystone needs about 0.3 s of CPU time to verify a password, and much less to exchange a token.
PASSWORD_LOGIN_SECONDS = 900
# The checks that use the application credential are Unknown if its token is about to expire.
ADMIN_LOGIN_SECONDS = 1800
COLLECT_EVERY = 5
# A search for drift sends a request for each account. A check that stops passing also starts one.
DRIFT_EVERY = 2


def format_time(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


class Account(Client):
    """A client that reuses its token. Without a token, its requests raise `CannotCheckError`."""

    def __init__(self, cloud: Any, plugin: Any) -> None:
        session = Session(plugin(**cloud["auth"]), verify=cloud.get("cacert", True), timeout=REQUEST_SECONDS)
        super().__init__(session, cloud["region_name"])
        self.auth_url = cloud["auth"]["auth_url"]
        self.is_rejected = False
        self.logged_in_at = float("-inf")
        self.renewal_requested, self.login_attempted = threading.Event(), threading.Event()

    def log_in(self) -> None:
        try:
            self.session.auth.auth_ref = self.session.auth.get_auth_ref(self.session)
        except exceptions.Unauthorized:
            self.is_rejected, self.session.auth.auth_ref = True, None
            raise CannotCheckError("Keystone rejects the credentials of the monitor") from None
        finally:
            self.login_attempted.set()
        self.is_rejected, self.logged_in_at = False, time.monotonic()

    def require_token(self) -> Any:
        """Keeps keystoneauth1 from logging in implicitly, which would report a failed login as another failure."""
        self.login_attempted.wait(REQUEST_SECONDS)
        token = self.session.auth.auth_ref
        if token is None or token.will_expire_soon(self.session.auth.MIN_TOKEN_LIFE_SECONDS + 10):
            self.renewal_requested.set()
            raise CannotCheckError("The monitor has no token")
        return token

    def find_project_id(self) -> str:
        return str(self.require_token().project_id)

    def find_user_id(self) -> str:
        return str(self.require_token().user_id)

    def find_url(self, service: str) -> str:
        self.require_token()
        # Drift must also be found if it affects the endpoint of Keystone.
        return self.auth_url if service == "identity" else super().find_url(service)

    def call(self, service: str, method: str, path: str, **options: Any) -> Any:
        try:
            return super().call(service, method, path, allow_reauth=False, log=False, **options)
        except exceptions.Unauthorized:
            self.renewal_requested.set()
            raise


@dataclass
class Outcome:
    """The outcome of the latest attempts of a check. `since` is in Unix seconds."""

    status: str
    since: float
    cause: Optional[str] = None
    message: Optional[str] = None
    seconds: float = 0


def is_unanswered(error: Optional[BaseException]) -> bool:
    """Returns True if the server closed the connection after the request, as Keystone does after a database error."""
    return error is not None and (isinstance(error, RemoteDisconnected) or is_unanswered(error.__context__))


def classify_error(error: Exception) -> str:
    if isinstance(error, CheckError):
        return error.cause
    if isinstance(error, (exceptions.EndpointNotFound, exceptions.EmptyCatalog)):
        return "EndpointMissing"
    if isinstance(error, exceptions.ConnectTimeout):
        return "Timeout"
    if isinstance(error, exceptions.ConnectionError):
        return "ServerError" if is_unanswered(error) else "Unreachable"
    if isinstance(error, exceptions.HttpError):
        return "ServerError" if error.http_status >= 500 else "Rejected"
    return "WrongResult"


def next_outcome(previous: Optional[Outcome], attempt: Outcome, failure_seconds: float) -> Outcome:
    """Merges an attempt, whose status is Passed, Failing or Unknown, into the outcome of the earlier attempts."""
    if previous is None or previous.status.replace("Failed", "Failing") != attempt.status:
        return attempt
    has_lasted = attempt.since + attempt.seconds - previous.since >= failure_seconds
    status = "Failed" if attempt.status == "Failing" and has_lasted else attempt.status
    # A message can contain an ID. Keeping the first one for each cause avoids a write for each attempt.
    message = previous.message if attempt.cause and attempt.cause == previous.cause else attempt.message
    return Outcome(status, previous.since, attempt.cause, message, attempt.seconds)


class Task(threading.Thread):
    """Calls `work` repeatedly. It returns the seconds until the next call, which `wake` can shorten."""

    def __init__(self, work: Callable[[], float], delay: float, wake: Optional[threading.Event] = None) -> None:
        super().__init__(daemon=True)
        self.work, self.delay, self.wake = work, delay, wake or threading.Event()
        self.busy_since: Optional[float] = None
        self.is_canceled = False

    def run(self) -> None:
        time.sleep(self.delay)
        while not self.is_canceled:
            self.wake.clear()
            self.busy_since = time.monotonic()
            pause = self.work()
            self.busy_since = None
            time.sleep(min(pause, 10))
            self.wake.wait(pause - 10)

    def is_broken(self) -> bool:
        return not self.is_alive() or time.monotonic() - (self.busy_since or float("inf")) > HUNG_SECONDS


class Monitor:
    def __init__(self, member: Account, admin: Account, name: str) -> None:
        self.member, self.admin, self.name = member, admin, name
        self.settings: dict[str, Any] = {}
        self.tasks: dict[tuple[str, ...], Task] = {}
        self.outcomes: dict[tuple[str, str], Outcome] = {}
        # The outcomes of the previous Pod, until this one has run the check.
        self.inherited: dict[tuple[str, str], Outcome] = {}
        # Maps the service, the reason and the object to the time of the first observation.
        self.drift: dict[tuple[str, str, str], float] = {}
        self.drift_seen_at = 0.0
        self.samples: dict[tuple[str, str], list[Sample]] = {}
        self.server_problems: dict[str, tuple[float, Optional[str]]] = {}
        # A requested round starts after the next login. Each check records the round in which its last attempt began.
        self.requested_round: Optional[str] = None
        self.started_round: Optional[str] = None
        self.rounds: dict[tuple[str, str], Optional[str]] = {}
        self.changed = threading.Event()
        self.synced_at = float("-inf")

    def find_service(self, name: str) -> dict[str, Any]:
        return next((each for each in self.settings["services"] if each["name"] == name), {})

    def log_in(self, _: Context) -> None:
        """A new token has the current catalog, and is in no cache, so each service must validate it with Keystone."""
        session = self.member.session
        token = session.auth.auth_ref
        is_recent = time.monotonic() < self.member.logged_in_at + PASSWORD_LOGIN_SECONDS
        if token is not None and is_recent and not token.will_expire_soon(PASSWORD_LOGIN_SECONDS):
            with contextlib.suppress(exceptions.Unauthorized, exceptions.NotFound):
                exchange = v3.Token(self.member.auth_url, token.auth_token, project_id=token.project_id)
                session.auth.auth_ref = exchange.get_auth_ref(session)
                return
        self.member.log_in()

    def renew_catalogs(self) -> None:
        """A token keeps the catalog with which it was issued."""
        self.member.renewal_requested.set()
        self.admin.renewal_requested.set()

    def check_catalog(self, context: Context) -> None:
        service_type = context.service["type"]
        catalog = self.member.require_token().service_catalog
        for interface in ("internal", "public"):
            if not catalog.get_urls(service_type=service_type, interface=interface, region_name=self.member.region):
                raise CheckError(f"The catalog has no {interface} endpoint of {service_type}", "EndpointMissing")

    def list_checks(self) -> Iterator[tuple[str, str, Callable[[Context], Any], float]]:
        """Yields the service, the name, the function and the period in seconds."""
        interval = self.settings["interval"]
        yield "keystone", "login", self.log_in, 2 * interval
        for service in self.settings["services"]:
            if "type" in service:
                yield service["name"], "catalog", self.check_catalog, interval / 4
            for (owner, name), (function, every) in CHECKS.items():
                if owner == service["name"]:
                    yield owner, name, function, every * interval
        if "instance" in self.settings:
            yield "nova", "instance", check_instance, self.settings["instance"]["interval"]

    def configure(self, settings: dict[str, Any]) -> None:
        """Starts and stops tasks. A task whose period has changed is replaced."""
        if self.settings:
            # A check that was removed earlier starts without its old outcome.
            listed = {(service, name) for service, name, *_ in self.list_checks()}
            for outcomes in (self.outcomes, self.inherited):
                for check in set(outcomes) - listed:
                    del outcomes[check]
        self.settings = settings
        self.renew_catalogs()
        interval = settings["interval"]
        names = [service["name"] for service in settings["services"]]
        desired: dict[tuple[str, ...], Callable[[], float]] = {("admin",): self.keep_admin_token}
        for service, name, function, period in self.list_checks():
            desired["check", service, name, str(period)] = self.define_check(service, name, function, period)
        desired["drift",] = self.observe_drift
        for service, name in COLLECTORS:
            if service in names:
                desired["collect", service, name] = self.define_collector(service, name)
        for key in self.tasks.keys() - desired.keys():
            self.tasks.pop(key).is_canceled = True
        events = {
            ("admin",): self.admin.renewal_requested,
            ("check", "keystone", "login", str(2 * interval)): self.member.renewal_requested,
        }
        for index, key in enumerate([key for key in desired if key not in self.tasks]):
            # The logins come first, and the other tasks are spread out.
            self.tasks[key] = Task(desired[key], 0 if key in events else 1 + index / 4, events.get(key))
            self.tasks[key].start()

    def define_check(self, service: str, name: str, function: Any, period: float) -> Callable[[], float]:
        context = Context(self.member, self.admin, self.name)

        def attempt() -> float:
            context.service, context.settings = self.find_service(service), self.settings
            current_round = self.requested_round if name == "login" else self.started_round
            outcome, start = Outcome("Passed", time.time()), time.monotonic()
            try:
                function(context)
                outcome.seconds = time.monotonic() - start
            except CannotCheckError as error:
                outcome.status, outcome.message = "Unknown", str(error)
            except Exception as error:
                outcome.status, outcome.seconds = "Failing", time.monotonic() - start
                outcome.cause, outcome.message = self.diagnose(context.service, name, error)
                if outcome.cause in ("EndpointMissing", "Unreachable") and name != "login":
                    self.renew_catalogs()
            previous = self.outcomes.get((service, name)) or self.inherited.get((service, name))
            outcome = self.outcomes[service, name] = next_outcome(previous, outcome, self.settings["failureSeconds"])
            if previous is None or (previous.status, previous.cause) != (outcome.status, outcome.cause):
                # One write keeps the lines of different threads apart.
                sys.stdout.write(f"{service} {name} {outcome.status} {outcome.cause or ''} {outcome.message or ''}\n")
                self.changed.set()
                if outcome.status != "Passed":
                    self.tasks["drift",].wake.set()
            if previous is not None and (previous.status, outcome.status) == ("Failed", "Passed"):
                self.repeat_failed_instance_check()
            self.record_round(service, name, current_round)
            # Each attempt of the rare instance check leaves rows behind.
            retry = period / 6 if name == "instance" and outcome.status != "Unknown" else RETRY_SECONDS
            return period if outcome.status == "Passed" else min(period, retry)

        return attempt

    def repeat_failed_instance_check(self) -> None:
        """Its next attempt can be hours away, so its failure would outlast the outage that caused it."""
        outcome = self.outcomes.get(("nova", "instance"))
        for key, task in list(self.tasks.items()):
            if key[:3] == ("check", "nova", "instance") and outcome is not None and outcome.status == "Failed":
                task.wake.set()

    def record_round(self, service: str, name: str, value: Optional[str]) -> None:
        if self.rounds.get((service, name)) == value:
            return
        self.rounds[service, name] = value
        if name == "login":
            self.started_round = value
            for key, task in list(self.tasks.items()):
                if key[0] == "check" and key[2] not in ("login", "instance"):
                    task.wake.set()
        self.changed.set()

    def find_completed_round(self) -> Optional[str]:
        rounds = {self.rounds.get((service, name)) for service, name, *_ in self.list_checks() if name != "instance"}
        return rounds.pop() if len(rounds) == 1 else None

    def diagnose(self, service: dict[str, Any], check_name: str, error: Exception) -> tuple[str, str]:
        """Returns the cause and the message of a failure. A problem that a server reports precedes the symptom."""
        cause, message = classify_error(error), describe_error(error)
        user = f"user {service.get('name')}"
        if cause in ("ServerError", "Rejected") and (service.get("name"), "Disabled", user) in self.drift:
            return "AccountDisabled", f"The Keystone {user} is disabled. {message}"
        if cause not in ("ServerError", "Timeout", "ServicesDown"):
            return cause, message
        if check_name != "read" and (problem := self.query_server("database", self.find_read_only_database)):
            return "DatabaseReadOnly", f"{problem}. {message}"
        uses_queue = service.get("usesMessaging") and check_name != "write"
        if uses_queue and (problem := self.query_server("broker", self.find_broker_alarm)):
            return "BrokerAlarm", f"{problem}. {message}"
        return cause, message

    def query_server(self, name: str, find_problem: Callable[[], Optional[str]]) -> Optional[str]:
        """Shares a result between the failing checks. A server that does not respond reveals no problem."""
        queried_at, problem = self.server_problems.get(name, (float("-inf"), None))
        if time.monotonic() > queried_at + 10:
            problem = None
            with contextlib.suppress(OSError, exceptions.ClientException):
                problem = find_problem()
            self.server_problems[name] = time.monotonic(), problem
        return problem

    def find_read_only_database(self) -> Optional[str]:
        """Queries Keystone's readiness endpoint, so that the monitor needs no database account."""
        url = urljoin(self.member.auth_url, self.settings["readinessPath"])
        response = self.member.session.get(url, authenticated=False, timeout=5)
        return "The database server is read-only" if response.headers.get("Database-Read-Only") == "true" else None

    def find_broker_alarm(self) -> Optional[str]:
        """An alarm on one member blocks the publishers on all members."""
        if "broker" not in self.settings:
            return None
        host, port = self.settings["broker"]["host"], self.settings["broker"]["port"]
        for *_, (address, *_) in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
            with contextlib.suppress(OSError):
                metrics = requests.get(f"http://{to_url_host(str(address))}:{port}/metrics", timeout=5).text
                if alarm := re.search(r"^rabbitmq_alarms_(\w+) 1$", metrics, re.MULTILINE):
                    return f"The RabbitMQ Pod at {address} blocks all publishers with the alarm {alarm[1]}"
        return None

    def keep_admin_token(self) -> float:
        """Also runs when a request finds the token missing or rejected."""
        try:
            self.admin.log_in()
        except Exception as error:
            print("Cannot log in with the application credential:", describe_error(error))
            time.sleep(RETRY_SECONDS)
        else:
            # One service that rejects every token must not cause continuous logins.
            time.sleep(self.settings["failureSeconds"] / 2)
        return ADMIN_LOGIN_SECONDS

    def observe_drift(self) -> float:
        now = time.time()
        token = self.member.session.auth.auth_ref
        context = Context(self.member, self.admin, self.name, {"memberRoles": token.role_names if token else []})
        context.settings = self.settings
        try:
            # Only a user who is missing, disabled or without a role makes Keystone reject a login.
            rejected = [("monitor", "UserMissing", f"user {self.name}-metrics")]
            found = rejected if self.admin.is_rejected else list(find_keystone_drift(context))
        except Exception as error:
            print("Cannot compare the objects in Keystone:", describe_error(error))
            return RETRY_SECONDS
        if set(found) != self.drift.keys():
            print("Drift:", found)
            # A new token shows the effect on users.
            self.member.renewal_requested.set()
        self.drift, self.drift_seen_at = {key: self.drift.get(key, now) for key in found}, now
        self.changed.set()
        return min(self.settings["interval"], RETRY_SECONDS) if found else DRIFT_EVERY * self.settings["interval"]

    def define_collector(self, service: str, name: str) -> Callable[[], float]:
        def collect() -> float:
            success: Sample = "openstack_collector_success", {"service": service, "collector": name}, 1
            try:
                context = Context(self.member, self.admin, self.name)
                self.samples[service, name] = [*COLLECTORS[service, name](context), success]
            except Exception as error:
                print("Cannot collect", service, name, describe_error(error))
                self.samples[service, name] = [(*success[:2], 0)]
                return self.settings["interval"]
            return COLLECT_EVERY * self.settings["interval"]

        return collect

    def inherit(self, result: Any) -> None:
        """Continues from the result of the previous Pod, so that a restart neither ends nor starts an outage."""

        def parse_time(text: str) -> float:
            return calendar.timegm(time.strptime(text, "%Y-%m-%dT%H:%M:%SZ"))

        for each in result["checks"]:
            # The Pod may have been absent for a long time, so an unconfirmed failure starts again.
            if each["status"] in ("Passed", "Failed"):
                outcome = Outcome(each["status"], parse_time(each["since"]), each.get("cause"), each.get("message"))
                self.inherited[each["service"], each["name"]] = outcome

    def list_outcomes(self) -> list[tuple[str, str, Optional[Outcome]]]:
        return [(service, name, self.outcomes.get((service, name))) for service, name, *_ in self.list_checks()]

    def build_result(self) -> dict[str, Any]:
        # Read the round first, so that no outcome is older than it.
        checks, completed = [], omit_none({"round": self.find_completed_round()})
        for service, name, outcome in self.list_outcomes():
            inherited = self.inherited.get((service, name))
            if outcome := outcome or (inherited if inherited and inherited.status == "Failed" else None):
                details = {"cause": outcome.cause, "message": outcome.message and ascii_text(outcome.message)[:300]}
                identity = {"service": service, "name": name, "status": outcome.status}
                checks.append({**identity, "since": format_time(outcome.since), **omit_none(details)})
        drift = [
            {"service": service, "reason": reason, "object": subject[:100], "since": format_time(since)}
            for (service, reason, subject), since in self.drift.items()
            if self.drift_seen_at - since >= self.settings["failureSeconds"]
        ]
        return {"checks": checks, "drift": drift[:32], **completed}

    def render_metrics(self) -> str:
        samples = [
            each for key, found in list(self.samples.items()) if ("collect", *key) in self.tasks for each in found
        ]
        for service, name, outcome in self.list_outcomes() if self.settings else []:
            if outcome is not None and outcome.status != "Unknown":
                labels = {"service": service, "check": name}
                samples.append(("openstack_check_passed", labels, outcome.status == "Passed"))
                samples.append(("openstack_check_duration_seconds", labels, round(outcome.seconds, 3)))
        families: dict[str, dict[str, float]] = {}
        for metric, labels, value in samples:
            # The text format has the same escapes for backslashes, quotes and line ends as JSON.
            pairs = ",".join(f"{label}={json.dumps(ascii_text(text))}" for label, text in labels.items())
            families.setdefault(metric, {})[pairs] = float(value)
        return "".join(
            f"# TYPE {metric} gauge\n" + "".join(f"{metric}{{{pairs}}} {value}\n" for pairs, value in series.items())
            for metric, series in families.items()
        )

    def run(self, exchange: Callable[[Optional[str]], dict[str, str]]) -> None:
        """`exchange` writes the result, if one is given, and returns the data of the ConfigMap."""
        started_at, stored = time.monotonic(), None
        while True:
            self.changed.clear()
            if broken := [" ".join(key) for key, task in self.tasks.items() if task.is_broken()]:
                sys.exit(f"The task {broken[0]} has stopped working")
            try:
                # The first result waits for the first attempts, because it replaces that of the previous Pod.
                is_started = bool(self.settings) and (
                    time.monotonic() > started_at + 2 * REQUEST_SECONDS or all(each[2] for each in self.list_outcomes())
                )
                result = json.dumps(self.build_result()) if is_started else None
                data = exchange(None if result == stored else result)
                stored = data.get("result.json")
                if not self.settings and stored:
                    with contextlib.suppress(ValueError, LookupError, TypeError):
                        self.inherit(json.loads(stored))
                settings = json.loads(data["settings.json"])
                if (requested := settings.pop("round", self.requested_round)) != self.requested_round:
                    self.requested_round = requested
                    self.member.renewal_requested.set()
                if settings != self.settings:
                    self.configure(settings)
                if is_started and stored == result:
                    self.synced_at = time.monotonic()
            except (OSError, ValueError, LookupError) as error:
                print("Cannot exchange the result and the settings:", describe_error(error))
            time.sleep(1)
            self.changed.wait(SYNC_SECONDS if self.is_current() else 1)

    def is_current(self) -> bool:
        return time.monotonic() < self.synced_at + CURRENT_SECONDS


def ascii_text(text: str) -> str:
    return re.sub(r"[^ -~]", "?", text)


def to_url_host(host: str) -> str:
    return f"[{host}]" if ":" in host else host


def omit_none(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def connect_to_config_map(name: str) -> Callable[[Optional[str]], dict[str, str]]:
    directory = Path("/var/run/secrets/kubernetes.io/serviceaccount")
    host, port = os.environ["KUBERNETES_SERVICE_HOST"], os.environ["KUBERNETES_SERVICE_PORT"]
    origin = f"https://{to_url_host(host)}:{port}"
    url = f"{origin}/api/v1/namespaces/{(directory / 'namespace').read_text()}/configmaps/{name}"
    # Python 3.13 rejects a CA without a key usage extension. Some clusters have such a CA, and kubectl accepts it.
    context = ssl.create_default_context(cafile=directory / "ca.crt")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    session, adapter = requests.Session(), requests.adapters.HTTPAdapter()
    adapter.init_poolmanager(1, 1, ssl_context=context)
    session.mount(origin, adapter)

    def exchange(result: Optional[str]) -> dict[str, str]:
        # The kubelet renews the token.
        token = (directory / "token").read_text()
        response = session.request(
            "GET" if result is None else "PATCH",
            url,
            params=None if result is None else {"fieldManager": "monitor"},
            json=None if result is None else {"data": {"result.json": result}},
            headers={"Authorization": f"Bearer {token}", "Content-Type": "application/merge-patch+json"},
            verify=str(directory / "ca.crt"),
            timeout=REQUEST_SECONDS,
        )
        response.raise_for_status()
        return dict(response.json()["data"])

    return exchange


def serve_metrics(monitor: Monitor, port: int) -> None:
    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            statuses = {"/metrics": 200, "/healthz": 200, "/readyz": 200 if monitor.is_current() else 503}
            body = monitor.render_metrics().encode() if self.path == "/metrics" else b""
            self.send_response(statuses.get(self.path, 404))
            self.send_header("Content-Type", "text/plain; version=0.0.4")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            pass

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if socket.has_dualstack_ipv6() else socket.AF_INET

    # A short poll interval would wake the process twice a second.
    threading.Thread(target=Server(("", port), Handler).serve_forever, args=(3600,), daemon=True).start()


def load_checks() -> None:
    for path in sys.argv[1:]:
        importlib.import_module(Path(path).stem)


def main() -> None:
    load_checks()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    clouds = json.loads(Path("/etc/openstack/clouds.yaml").read_text(encoding="utf-8"))["clouds"]
    member, admin = Account(clouds["member"], v3.Password), Account(clouds["metrics"], v3.ApplicationCredential)
    monitor = Monitor(member, admin, clouds["member"]["auth"]["project_name"])
    serve_metrics(monitor, int(os.environ["METRICS_PORT"]))
    monitor.run(connect_to_config_map(os.environ["RESULT_CONFIG_MAP"]))


if __name__ == "__main__":
    main()
