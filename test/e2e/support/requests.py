"""Probes each OpenStack API about twice per second. Each probe has its own thread and opens a new connection per request.

Prints one JSON line per probe with the start time, duration, service and result.
Uses a dedicated user with a random password, so credential rotation in the control plane does not affect it.
The first argument is the response timeout in seconds. With the argument `writes`, it also creates networks and instances.
"""

import hashlib
import json
import os
import secrets
import sys
import threading
import time

import requests

IDENTITY = os.environ.get("PUBLIC_AUTH_URL", os.environ["OS_AUTH_URL"])
INTERFACE = "public" if "PUBLIC_AUTH_URL" in os.environ else "internal"
ROLE = "member" if INTERFACE == "public" or "member" in sys.argv else "admin"
# The timeout also applies to connecting, because a busy worker can delay the TLS handshake.
TIMEOUT = int(sys.argv[1])
NAME = "requests"
PASSWORD = secrets.token_urlsafe(24)

session = {"timeout": 60}  # also stores the current token and the catalog URLs
if "CA_BUNDLE" in os.environ:
    with open("/tmp/ca-bundle.crt", "w") as file:
        file.write(os.environ["CA_BUNDLE"])
    os.environ["REQUESTS_CA_BUNDLE"] = file.name
elif "OS_CACERT" in os.environ:
    os.environ["REQUESTS_CA_BUNDLE"] = os.environ["OS_CACERT"]
output_lock = threading.Lock()


class UnexpectedResponse(Exception):
    """The API returned an unexpected status or body."""


def call(method, url, expected, token=None, **kwargs):
    headers = {"X-Auth-Token": token} if token else {}
    headers.update(kwargs.pop("headers", {}))
    with requests.request(method, url, headers=headers, timeout=session["timeout"], **kwargs) as response:
        if response.status_code not in expected:
            raise UnexpectedResponse(f"HTTP {response.status_code}")
        return response


def get_identity_url():
    """Returns the Keystone URL from the latest catalog, which can differ from the initial URL."""
    return session["urls"]["identity"] if "urls" in session else IDENTITY


def authenticate(user, password):
    domain = {"name": "Default"}
    response = call(
        "POST",
        f"{get_identity_url()}/auth/tokens",
        [201],
        json={
            "auth": {
                "identity": {
                    "methods": ["password"],
                    "password": {"user": {"name": user, "domain": domain, "password": password}},
                },
                "scope": {"project": {"name": "admin", "domain": domain}},
            }
        },
    )
    urls = {
        item["type"]: endpoint["url"]
        for item in response.json()["token"]["catalog"]
        for endpoint in item["endpoints"]
        if endpoint["interface"] == INTERFACE
    }
    return response.headers["X-Subject-Token"], urls


def ensure_user():
    """Creates the user for the probes. If the user exists from an earlier run, resets its password."""
    token, _ = authenticate(os.environ["OS_USERNAME"], os.environ["OS_PASSWORD"])
    found = call("GET", f"{IDENTITY}/users?name={NAME}", [200], token).json()["users"]
    if found:
        call("PATCH", f"{IDENTITY}/users/{found[0]['id']}", [200], token, json={"user": {"password": PASSWORD}})
    else:
        found = [
            call("POST", f"{IDENTITY}/users", [201], token, json={"user": {"name": NAME, "password": PASSWORD}}).json()[
                "user"
            ]
        ]
    role = call("GET", f"{IDENTITY}/roles?name={ROLE}", [200], token).json()["roles"][0]["id"]
    project = call("GET", f"{IDENTITY}/projects?name=admin", [200], token).json()["projects"][0]["id"]
    call("PUT", f"{IDENTITY}/projects/{project}/users/{found[0]['id']}/roles/{role}", [204], token)
    session["project"] = project


def login():
    session["token"], session["urls"] = authenticate(NAME, PASSWORD)
    session.setdefault("first", session["token"])


def validate_token():
    """Validates the first token that was issued, authenticating with the current token."""
    call(
        "GET",
        f"{get_identity_url()}/auth/tokens",
        [200],
        session["token"],
        headers={"X-Subject-Token": session["first"]},
    )


def create_list_probe(service, path, key, **headers):
    def probe():
        if key not in call("GET", session["urls"][service] + path, [200], session["token"], headers=headers).json():
            raise UnexpectedResponse(f"no {key}")

    return probe


def verify_image():
    """Downloads an image and verifies that its content has not changed."""
    if "image" not in session:
        images = call("GET", session["urls"]["image"] + "/v2/images?status=active", [200], session["token"]).json()[
            "images"
        ]
        if not images:
            return
        session["image"] = images[0]["id"]
    response = call("GET", f"{session['urls']['image']}/v2/images/{session['image']}/file", [200], session["token"])
    digest = hashlib.sha256(response.content).hexdigest()
    if session.setdefault("digest", digest) != digest:
        raise UnexpectedResponse("image content changed")


created_networks = []  # IDs of the networks that Neutron confirmed and that must still exist


def create_network():
    """Creates a network and verifies that no confirmed network was lost. Keeps only the last three."""
    url = session["urls"]["network"] + "/v2.0/networks"
    created_networks.append(
        call("POST", url, [201], session["token"], json={"network": {"name": NAME}}).json()["network"]["id"]
    )
    existing = {
        item["id"] for item in call("GET", f"{url}?name={NAME}&fields=id", [200], session["token"]).json()["networks"]
    }
    if not existing.issuperset(created_networks):
        lost = [item for item in created_networks if item not in existing]
        created_networks[:] = [item for item in created_networks if item in existing]
        raise UnexpectedResponse(f"{len(lost)} created networks are missing")
    del created_networks[:-3]
    for old in existing.difference(created_networks):
        call("DELETE", f"{url}/{old}", [204, 404], session["token"])


def create_server():
    """Creates an instance and waits until it is ACTIVE, which requires RPC between the Nova components."""
    if "image" not in session:
        return
    url, token = session["urls"]["compute"] + "/servers", session["token"]
    for old in call("GET", f"{url}?name={NAME}", [200], token).json()["servers"]:
        call("DELETE", f"{url}/{old['id']}", [204, 404], token)
    body = {"name": NAME, "imageRef": session["image"], "flavorRef": NAME, "networks": "none"}
    version = {"X-OpenStack-Nova-API-Version": "2.37"}
    server_id = call("POST", url, [202], token, headers=version, json={"server": body}).json()["server"]["id"]
    deadline = time.time() + 60
    while (status := call("GET", f"{url}/{server_id}", [200], token).json()["server"]["status"]) != "ACTIVE":
        if status == "ERROR" or time.time() > deadline:
            raise UnexpectedResponse(f"instance status is {status}")
        time.sleep(0.5)


def run_probe(service, interval, probe):
    while True:
        start = time.time()
        line = {"startTime": start, "service": service, "ok": True}
        try:
            probe()
        except UnexpectedResponse as error:
            line.update(ok=False, error=str(error))
        except requests.exceptions.SSLError as error:
            line.update(ok=False, error=str(error).rpartition("Caused by ")[2])
        except Exception as error:  # pylint: disable=broad-except
            line.update(ok=False, error=type(error).__name__, cause=str(error)[-160:])
        line["durationSeconds"] = time.time() - start
        with output_lock:
            print(json.dumps(line), flush=True)
        # Back off if the API is slow. After a failure, retry soon to measure when the outage ends.
        time.sleep(max(interval - line["durationSeconds"] if line["ok"] else 0.5, line["durationSeconds"]))


ensure_user()
while True:
    # Keystone revokes tokens that were issued in the same second as a password change, so retry until one is valid.
    login()
    try:
        validate_token()
        break
    except UnexpectedResponse:
        del session["first"]
        time.sleep(0.5)
session["timeout"] = TIMEOUT
placement_version = {"OpenStack-API-Version": "placement 1.9"}
usages_path = f"/usages?project_id={session['project']}"
probes = [
    ("login", 5, login),
    ("keystone", 0.5, validate_token),
    ("glance", 0.5, create_list_probe("image", "/v2/images", "images")),
    ("image download", 5, verify_image),
    ("placement", 0.5, create_list_probe("placement", usages_path, "usages", **placement_version)),
    ("neutron", 0.5, create_list_probe("network", "/v2.0/networks", "networks")),
    ("nova", 0.5, create_list_probe("compute", "/servers", "servers")),
]
if "orchestration" in session["urls"]:
    probes.append(("heat", 0.5, create_list_probe("orchestration", "/stacks", "stacks")))
if "block-storage" in session["urls"]:
    probes.append(("cinder", 0.5, create_list_probe("block-storage", "/volumes", "volumes")))
if "key-manager" in session["urls"]:
    probes.append(("barbican", 0.5, create_list_probe("key-manager", "/v1/secrets", "secrets")))
if "dns" in session["urls"]:
    probes.append(("designate", 0.5, create_list_probe("dns", "/v2/zones", "zones")))
if "writes" in sys.argv:
    flavor = {"id": NAME, "name": NAME, "vcpus": 1, "ram": 64, "disk": 1}
    admin_token, _ = authenticate(os.environ["OS_USERNAME"], os.environ["OS_PASSWORD"])
    call("POST", session["urls"]["compute"] + "/flavors", [200, 409], admin_token, json={"flavor": flavor})
    # Probe less often, because writes are expensive and this script shares its CPUs with the control plane.
    probes = [(service, interval * 4, probe) for service, interval, probe in probes] + [
        ("network", 6, create_network),
        ("server", 20, create_server),
    ]
threads = [threading.Thread(target=run_probe, args=item, daemon=True) for item in probes]
for thread in threads:
    thread.start()
threads[0].join()
sys.exit("the probe thread exited unexpectedly")
