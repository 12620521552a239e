"""The smoke test of `kubectl openstack verify`. Prints one JSON line per step: {step, ok, seconds, message}.

In the SSH test, a step that fails with an error other than CheckError, such as a failed API request, also has
`inconclusive: true`. A step that finds a fault on the way to an instance has a `subject` (see advice.ts).

$VERIFY_INPUT is a JSON object:
  services       The service types to test. The catalog must contain them.
  steps          The steps that services add, in order. Each has a `name` and a `module` (see `pods/smoke_step.py`), and
                 either the `type` of its service or, without a catalog entry, its internal `url`.
  objectStore    Set if Keystone has spec.objectStore. Its optional key `ca` is the CA bundle of RGW.
  password       The name of the Secret with the admin password, for error messages.
  ssh            If set, the steps of ssh_checks.py run instead. Its optional keys are `image` and `network`.
  cleanupBefore  Test resources of runs that started before this time, in Unix seconds, are also deleted.

The test runs the monitor's checks in an empty project, where they create their objects. It adds the steps that are too
expensive to repeat, such as an upload.

The checks run as a temporary user with the role `member` in a temporary project. The admin user creates and deletes
what a member cannot, and reads the attributes that are hidden from members, such as host names.

Before the script exits, it deletes the OpenStack resources that it created, even after SIGTERM. All resources of a run
have the same name. The project is created first and deleted last, so a later run can finish an incomplete cleanup.
"""

import importlib
import json
import os
import re
import secrets
import signal
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Optional

import openstack

from neutron_checks import update_network
from nova_checks import boot_instance
from pods.cloud_checks import CheckError, Client, Context, describe_error
from pods.paging import list_all
from pods.smoke_step import Run, Step
from ssh_checks import HopError, SshTest, create_private_flavor, find_external_networks, wait_for_gateway

PROJECT_TAG = "openstack-verify"
KEYPAIR_HEADERS = {"OpenStack-API-Version": "compute 2.10"}

started_at = int(time.time())
name = f"{PROJECT_TAG}-{started_at}-{os.environ['HOSTNAME'][-5:]}"
settings = json.loads(os.environ["VERIFY_INPUT"])
# The suffix adds the character classes that Keystone's `password_regex` commonly requires.
password = secrets.token_urlsafe(18) + "aA1!"
passed: dict[str, bool] = {}
created: dict[str, Any] = {}
requests_in_flight, is_exit_pending = 0, False
is_cleanup_needed = False


def handle_sigterm(*_: object) -> None:
    global is_exit_pending
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    is_exit_pending = True
    exit_if_pending()


def exit_if_pending() -> None:
    """Exits only between requests. An abandoned request could create its resource after the cleanup."""
    global is_exit_pending
    if is_exit_pending and not requests_in_flight:
        is_exit_pending = False
        sys.exit("The test was terminated.")


def connect(username: str, user_password: str, project_name: str) -> Any:
    """Returns a connection that logs in on first use, and whose requests delay the exit after SIGTERM."""
    connection = openstack.connect(
        load_envvars=False,
        load_yaml_config=False,
        auth={
            "auth_url": os.environ["OS_AUTH_URL"],
            "username": username,
            "password": user_password,
            "project_name": project_name,
            "user_domain_name": os.environ["OS_USER_DOMAIN_NAME"],
            "project_domain_name": os.environ["OS_PROJECT_DOMAIN_NAME"],
        },
        cacert=os.environ.get("OS_CACERT"),
        region_name=os.environ["OS_REGION_NAME"],
        interface="internal",
        app_name="kubectl-openstack",
        api_timeout=30,
    )
    send_request = connection.session.request

    def send_tracked_request(*args: Any, **kwargs: Any) -> Any:
        global requests_in_flight
        requests_in_flight += 1
        try:
            return send_request(*args, **kwargs)
        finally:
            requests_in_flight -= 1
            exit_if_pending()

    connection.session.request = send_tracked_request
    return connection


admin = connect(os.environ["OS_USERNAME"], os.environ["OS_PASSWORD"], os.environ["OS_PROJECT_NAME"])
member = connect(name, password, name)


context = Context(Client(member.session), Client(admin.session), name)
urls = {each["name"]: each["url"] for each in settings["steps"] if "url" in each}
run = Run(context, member, password, passed, created, urls)
service_steps: list[tuple[str, Optional[str], Step]] = [
    (each["name"], each.get("type"), importlib.import_module(Path(each["module"]).stem).STEP)
    for each in settings["steps"]
]


def describe_failure(error: Exception, service: Optional[str] = None) -> str:
    """Returns one line that includes the URL of the service."""
    text = describe_error(error)
    if service is None or isinstance(error, CheckError) or "http" in text:
        return text
    return f"{text} ({context.member.probe(service)})"


def run_step(step: str, check: Callable[[], str], service: Optional[str] = None) -> None:
    start = time.monotonic()
    details: dict[str, Any] = {}
    try:
        passed[step], message = True, check()
    except Exception as error:
        passed[step], message = False, describe_failure(error, service)
        if isinstance(error, HopError):
            details["subject"] = error.subject
        elif "ssh" in settings and not isinstance(error, CheckError):
            details["inconclusive"] = True
    seconds = round(time.monotonic() - start, 1)
    print(json.dumps({"step": step, "ok": passed[step], "seconds": seconds, "message": message, **details}), flush=True)


def list_service_types() -> set[str]:
    """Omits the catalog entries of removed services, which `deletionPolicy: Retain` keeps."""
    return {service["type"] for service in admin.service_catalog} & {*settings["services"], "object-store"}


def call_keystone(method: str, path: str, **kwargs: Any) -> Any:
    return admin.session.request(os.environ["OS_AUTH_URL"] + path, method, **kwargs)


def get_domain_id() -> str:
    return str(admin.session.auth.get_access(admin.session).project_domain_id)


def list_in_keystone(collection: str, **filters: str) -> list[Any]:
    return list_all(lambda page: call_keystone("GET", page).json(), f"/{collection}", collection, **filters)


def list_in_domain(collection: str, **filters: str) -> list[Any]:
    return list_in_keystone(collection, domain_id=get_domain_id(), **filters)


def create_in_domain(kind: str, **fields: Any) -> None:
    body = {"name": name, "domain_id": get_domain_id(), "description": "Created by kubectl openstack verify", **fields}
    created[kind] = call_keystone("POST", f"/{kind}s", json={kind: body}).json()[kind]


def grant_member_role(project: Any) -> None:
    roles = list_in_keystone("roles", name="member")
    if not roles:
        raise CheckError("Keystone has no role named member")
    call_keystone("PUT", f"/projects/{project['id']}/users/{created['user']['id']}/roles/{roles[0]['id']}")


def check_token() -> str:
    global is_cleanup_needed
    try:
        admin.authorize()
    except Exception as error:
        if "401" not in str(error):
            raise
        raise CheckError(f"Keystone rejected the password in {settings['password']} (HTTP 401)") from error
    registered = list_service_types()
    if missing := [service for service in settings["services"] if service not in registered]:
        raise CheckError(f"The catalog has no entry for {', '.join(missing)}")
    is_cleanup_needed = True
    create_in_domain("project", tags=[PROJECT_TAG])
    # Together, these options also exempt the password from `password_regex`.
    exemptions = ("change_password_upon_first_use", "lockout_failure_attempts", "password_expiry", "user_inactivity")
    create_in_domain("user", password=password, options={f"ignore_{policy}": True for policy in exemptions})
    grant_member_role(created["project"])
    member.authorize()
    return f"Logged in as a member of the project {name}. Catalog entries: {', '.join(sorted(registered))}"


def check_image() -> str:
    data = os.urandom(1 << 20)
    formats = {"disk_format": "raw", "container_format": "bare"}
    created["image"] = member.image.create_image(name, data=data, allow_duplicates=True, **formats)
    size = len(downloaded := member.image.download_image(created["image"]).content)
    if downloaded != data:
        raise CheckError(f"The downloaded image ({size} bytes) differs from the uploaded image ({len(data)} bytes)")
    return "Uploaded and downloaded a 1 MiB image"


def check_network() -> str:
    network = update_network(context)
    created["port"] = member.network.create_port(name=name, network_id=network["id"])
    return f"Created a port with the address {created['port'].fixed_ips[0]['ip_address']}"


def check_gateway(network: Any) -> str:
    router = member.network.create_router(name=name, external_gateway_info={"network_id": network["id"]})
    if host := wait_for_gateway(context, router.id, network):
        return f"A router on the external network {network['name']} has its gateway on {host}"
    return f"All gateways of {network['name']} are alive, but Neutron names none for the router. To test it, add --ssh"


def check_gateways() -> str:
    by_physical_network = {each["provider:physical_network"]: each for each in find_external_networks(context)}
    return (
        "; ".join(map(check_gateway, by_physical_network.values()))
        or "Skipped, because no external network is available to the project"
    )


def check_server() -> str:
    # Nova's default policy does not allow members to boot an image with a flavor whose disk size is 0.
    flavor_id = create_private_flavor(context, 64, 1)
    port = created.get("port")
    networks = [{"port": port.id}] if port else "none"
    server_id = boot_instance(context, created["image"].id, flavor_id, networks)
    created["server"] = server = admin.compute.get_server(server_id)
    return f"The instance is ACTIVE on {server.hypervisor_hostname or server.compute_host}"


def call_api(cloud: Any, service: str, method: str, path: str, **kwargs: Any) -> Any:
    return Client(cloud.session).call(service, method, path, **kwargs)


def call_swift(cloud: Any, method: str, path: str, **kwargs: Any) -> Any:
    """RGW does not use the CA of the other APIs."""
    verify: Any = True
    if ca := settings["objectStore"].get("ca"):
        Path(verify := "/tmp/object-store-ca.crt").write_text(ca, encoding="ascii")
    return call_api(cloud, "object-store", method, path, verify=verify, **kwargs)


def check_object() -> str:
    if "object-store" not in list_service_types():
        raise CheckError("The catalog has no entry for object-store")
    data = os.urandom(1 << 16)
    call_swift(member, "PUT", f"/{name}")
    created["container"] = name
    call_swift(member, "PUT", f"/{name}/object", data=data)
    if call_swift(member, "GET", f"/{name}/object").content != data:
        raise CheckError("The object that RGW returned differs from the stored object")
    return "Stored and read an object through the Swift API"


def list_containers(cloud: Any) -> list[Any]:
    # If this run could not create its container, the project must still be deleted.
    if "objectStore" not in settings or (cloud is member and "container" not in created):
        return []
    containers = list_all(lambda page: call_swift(cloud, "GET", page).json(), "", None, format="json")
    return [SimpleNamespace(name=each["name"]) for each in containers]


def delete_container(cloud: Any, container: Any) -> None:
    call_swift(cloud, "DELETE", f"/{container.name}/object", raise_exc=False)
    call_swift(cloud, "DELETE", f"/{container.name}")


def delete_server(cloud: Any, server: Any) -> None:
    cloud.compute.delete_server(server)
    cloud.compute.wait_for_delete(server, wait=120)


def list_keypairs(run_name: str) -> list[Any]:
    """A key pair belongs to the user of a run, and Nova would keep it after the deletion of that user."""
    return [
        SimpleNamespace(name=each["keypair"]["name"], user_id=user["id"])
        for user in list_in_domain("users", name=run_name)
        for each in context.admin.list_all("compute", "/os-keypairs", "keypairs", KEYPAIR_HEADERS, user_id=user["id"])
    ]


def delete_keypair(key: Any) -> None:
    options = {"params": {"user_id": key.user_id}, "headers": dict(KEYPAIR_HEADERS)}
    call_api(admin, "compute", "DELETE", f"/os-keypairs/{key.name}", **options)


def delete_router(cloud: Any, router: Any) -> None:
    """First deletes the floating IPs and the interfaces, which Neutron requires."""
    client = Client(cloud.session)
    for address in client.list_all("network", "/v2.0/floatingips", "floatingips", project_id=router.project_id):
        client.call("network", "DELETE", f"/v2.0/floatingips/{address['id']}")
    query = {"device_id": router.id, "device_owner": "network:router_interface"}
    for port in client.list_all("network", "/v2.0/ports", "ports", **query):
        client.call(
            "network", "PUT", f"/v2.0/routers/{router.id}/remove_router_interface", json={"port_id": port["id"]}
        )
    cloud.network.delete_router(router)


ResourceType = tuple[str, Callable[[], Any], Callable[[Any], Any]]


def list_added_types(cloud: Any, *, used_by_instances: bool) -> list[ResourceType]:
    return [
        (service, partial(step.list_resources, run, cloud), partial(step.delete, run, cloud))
        for _, service, step in service_steps
        if service is not None and step.is_used_by_instances == used_by_instances
    ]


def empty_project(cloud: Any, project: Any) -> int:
    """Deletes the resources of a run and returns their number. `cloud` is a member's connection to the project."""
    registered = list_service_types()
    # Dependents come first. The lambdas defer the access to a service, which fails if it is not in the catalog.
    resource_types: list[ResourceType] = [
        *list_added_types(cloud, used_by_instances=False),
        ("object-store", lambda: list_containers(cloud), lambda container: delete_container(cloud, container)),
        ("compute", lambda: cloud.compute.servers(), lambda server: delete_server(cloud, server)),
        ("compute", lambda: admin.compute.flavors(is_public=None), lambda flavor: admin.compute.delete_flavor(flavor)),
        ("compute", lambda: list_keypairs(project["name"]), delete_keypair),
        *list_added_types(cloud, used_by_instances=True),
        ("image", lambda: cloud.image.images(), lambda image: cloud.image.delete_image(image)),
        ("network", lambda: cloud.network.routers(), lambda router: delete_router(cloud, router)),
        ("network", lambda: cloud.network.ports(), lambda port: cloud.network.delete_port(port)),
        ("network", lambda: cloud.network.networks(), lambda network: cloud.network.delete_network(network)),
    ]
    count = 0
    errors: dict[str, str] = {}
    for service, list_resources, delete in resource_types:
        if service not in registered:
            continue
        try:
            for resource in [each for each in list_resources() if each.name == project["name"]]:
                delete(resource)
                count += 1
        except Exception as error:
            errors.setdefault(service, describe_failure(error, service))
    if errors:
        raise CheckError("; ".join(f"{service}: {message}" for service, message in errors.items()))
    if "network" in registered:
        # Neutron creates a default security group for each project, which only an administrator can delete.
        for group in list(admin.network.security_groups(project_id=project["id"])):
            if group.project_id == project["id"]:
                admin.network.delete_security_group(group)
    return count


def delete_user_and_project(run_name: str) -> None:
    """Finds both by name, because a request to create them can succeed although its response is lost."""
    for collection in ("users", "projects"):
        for found in list_in_domain(collection, name=run_name):
            call_keystone("DELETE", f"/{collection}/{found['id']}")


def find_abandoned_projects() -> list[Any]:
    """Returns the projects of runs that have ended. Of several concurrent runs, only the oldest gets them."""
    abandoned = []
    for project in list_in_domain("projects", tags=PROJECT_TAG):
        if match := re.fullmatch(rf"{PROJECT_TAG}-(\d+)-\w+", project["name"]):
            if int(match[1]) < min(int(settings["cleanupBefore"]), started_at):
                abandoned.append(project)
            elif project["name"] < name:
                return []
    return abandoned


def clean_up() -> str:
    if not passed.get("token"):
        delete_user_and_project(name)
        return "Deleted the test user and project"
    try:
        count = empty_project(member, created["project"])
    except Exception as error:
        raise CheckError(f"{describe_error(error)}. The next run deletes the project {name}") from error
    errors = []
    for project in find_abandoned_projects():
        try:
            # Barbican lists secrets only for a token of their project.
            grant_member_role(project)
            count += empty_project(connect(name, password, project["name"]), project)
            delete_user_and_project(project["name"])
        except Exception as error:
            errors.append(f"Cannot delete the project {project['name']} of an earlier run: {describe_error(error)}")
    delete_user_and_project(name)
    if errors:
        raise CheckError("; ".join(errors))
    return f"Deleted {count} test resources, and the test user and project"


signal.signal(signal.SIGTERM, handle_sigterm)
try:
    run_step("token", check_token)
    if passed["token"] and "ssh" in settings:
        for hop, check_hop in SshTest(context, settings["ssh"]).list_steps():
            if all(passed.values()):
                run_step(hop, check_hop)
    elif passed["token"]:
        run_step("image", check_image, "image")
        run_step("network", check_network, "network")
        if passed["network"]:
            run_step("gateway", check_gateways, "network")
        if passed["image"]:
            run_step("server", check_server, "compute")
        for step_name, service_type, added in service_steps:
            if service_type in (None, *list_service_types()) and all(passed.get(each) for each in added.requires):
                run_step(step_name, partial(added.check, run), service_type)
        if "objectStore" in settings:
            run_step("object", check_object, "object-store")
    # SIGTERM must not interrupt the cleanup.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
finally:
    if is_cleanup_needed:
        run_step("clean", clean_up)
sys.exit(0 if all(passed.values()) else 1)
