"""Asks each API of a cloud about twice a second, each in its own thread and with a new connection.

Writes one JSON line for each answer: when it was asked, how long it took, which service, whether it was right.
It has a user of its own, whose password nobody else knows; no rotation of the cloud concerns it.
The first argument says how many seconds it waits for an answer. With `writes` besides it makes networks and servers, too.
"""
import hashlib
import json
import os
import secrets
import sys
import threading
import time

import requests

IDENTITY = os.environ["OS_AUTH_URL"]
# Seconds to a connection, and to an answer; by TLS already the first is made by a server that may be busy.
PATIENCE = (int(sys.argv[1]) if "AUTHORITY" in os.environ else 3, int(sys.argv[1]))
NAME = "requests"
PASSWORD = secrets.token_urlsafe(24)

session = {"timeout": (10, 60)}  # besides, the token in use and its catalog
if "AUTHORITY" in os.environ:
    with open("/tmp/authority.crt", "w") as file:
        file.write(os.environ["AUTHORITY"])
    os.environ["REQUESTS_CA_BUNDLE"] = file.name
said = threading.Lock()


class Wrong(Exception):
    """An answer that is not the right one."""


def call(method, url, expected, token=None, **more):
    headers = {"X-Auth-Token": token} if token else {}
    headers.update(more.pop("headers", {}))
    with requests.request(method, url, headers=headers, timeout=session["timeout"], **more) as answer:
        if answer.status_code not in expected:
            raise Wrong(f"HTTP {answer.status_code}")
        return answer


def identity():
    """Where the catalog has it, which may be another place than at first."""
    return session["urls"]["identity"] if "urls" in session else IDENTITY


def log_in(user, password):
    domain = {"name": "Default"}
    answer = call("POST", f"{identity()}/auth/tokens", [201], json={"auth": {
        "identity": {"methods": ["password"], "password": {"user": {"name": user, "domain": domain, "password": password}}},
        "scope": {"project": {"name": "admin", "domain": domain}},
    }})
    urls = {each["type"]: point["url"] for each in answer.json()["token"]["catalog"] for point in each["endpoints"] if point["interface"] == "internal"}
    return answer.headers["X-Subject-Token"], urls


def make_user():
    """The user of this program, an admin; one from an earlier start gets the new password."""
    token, _ = log_in(os.environ["OS_USERNAME"], os.environ["OS_PASSWORD"])
    found = call("GET", f"{IDENTITY}/users?name={NAME}", [200], token).json()["users"]
    if found:
        call("PATCH", f"{IDENTITY}/users/{found[0]['id']}", [200], token, json={"user": {"password": PASSWORD}})
    else:
        found = [call("POST", f"{IDENTITY}/users", [201], token, json={"user": {"name": NAME, "password": PASSWORD}}).json()["user"]]
    role = call("GET", f"{IDENTITY}/roles?name=admin", [200], token).json()["roles"][0]["id"]
    project = call("GET", f"{IDENTITY}/projects?name=admin", [200], token).json()["projects"][0]["id"]
    call("PUT", f"{IDENTITY}/projects/{project}/users/{found[0]['id']}/roles/{role}", [204], token)


def login():
    session["token"], session["urls"] = log_in(NAME, PASSWORD)
    session.setdefault("first", session["token"])


def validation():
    """The first token of all, by a new one."""
    call("GET", f"{identity()}/auth/tokens", [200], session["token"], headers={"X-Subject-Token": session["first"]})


def listing(service, path, key):
    def ask():
        if key not in call("GET", session["urls"][service] + path, [200], session["token"]).json():
            raise Wrong(f"no {key}")
    return ask


def image_bytes():
    """Those of an image, which have to be the same ones every time."""
    if "image" not in session:
        images = call("GET", session["urls"]["image"] + "/v2/images?status=active", [200], session["token"]).json()["images"]
        if not images:
            return
        session["image"] = images[0]["id"]
    answer = call("GET", f"{session['urls']['image']}/v2/images/{session['image']}/file", [200], session["token"])
    digest = hashlib.sha256(answer.content).hexdigest()
    if session.setdefault("digest", digest) != digest:
        raise Wrong("other bytes")


made = []  # IDs of networks whose making was answered, and that are to be there


def network():
    """Makes one, of which the last three stay: whatever was answered has to be there ever after."""
    url = session["urls"]["network"] + "/v2.0/networks"
    made.append(call("POST", url, [201], session["token"], json={"network": {"name": NAME}}).json()["network"]["id"])
    there = {each["id"] for each in call("GET", f"{url}?name={NAME}&fields=id", [200], session["token"]).json()["networks"]}
    if not there.issuperset(made):
        lost = [each for each in made if each not in there]
        made[:] = [each for each in made if each in there]
        raise Wrong(f"{len(lost)} networks that were made are gone")
    del made[:-3]
    for old in there.difference(made):
        call("DELETE", f"{url}/{old}", [204, 404], session["token"])


def server():
    """Makes one and waits until it runs, for which the parts of Nova have to call each other."""
    if "image" not in session:
        return
    url, token = session["urls"]["compute"] + "/servers", session["token"]
    for old in call("GET", f"{url}?name={NAME}", [200], token).json()["servers"]:
        call("DELETE", f"{url}/{old['id']}", [204, 404], token)
    wanted = {"name": NAME, "imageRef": session["image"], "flavorRef": NAME, "networks": "none"}
    version = {"X-OpenStack-Nova-API-Version": "2.37"}
    mine = call("POST", url, [202], token, headers=version, json={"server": wanted}).json()["server"]["id"]
    end = time.time() + 60
    while (status := call("GET", f"{url}/{mine}", [200], token).json()["server"]["status"]) != "ACTIVE":
        if status == "ERROR" or time.time() > end:
            raise Wrong(f"a server is {status}")
        time.sleep(0.5)


def again_and_again(service, every, ask):
    while True:
        at = time.time()
        line = {"at": at, "service": service, "ok": True}
        try:
            ask()
        except Wrong as wrong:
            line.update(ok=False, error=str(wrong))
        except requests.exceptions.SSLError as error:
            line.update(ok=False, error=str(error).rpartition("Caused by ")[2])
        except Exception as error:  # pylint: disable=broad-except
            line.update(ok=False, error=type(error).__name__, cause=str(error)[-160:])
        line["took"] = time.time() - at
        with said:
            print(json.dumps(line), flush=True)
        # A slow cloud is asked less often; one that refuses again soon, to see when that ends.
        time.sleep(max(every - line["took"] if line["ok"] else 0.5, line["took"]))


make_user()
while True:
    # A token of the second in which a password was changed goes with those before it.
    login()
    try:
        validation()
        break
    except Wrong:
        del session["first"]
        time.sleep(0.5)
session["timeout"] = PATIENCE
asked = [
    ("login", 5, login),
    ("keystone", 0.5, validation),
    ("glance", 0.5, listing("image", "/v2/images", "images")),
    ("image bytes", 5, image_bytes),
    ("placement", 0.5, listing("placement", "/resource_providers", "resource_providers")),
    ("neutron", 0.5, listing("network", "/v2.0/networks", "networks")),
    ("nova", 0.5, listing("compute", "/servers", "servers")),
]
if "writes" in sys.argv:
    flavor = {"id": NAME, "name": NAME, "vcpus": 1, "ram": 64, "disk": 0}
    call("POST", session["urls"]["compute"] + "/flavors", [200, 409], session["token"], json={"flavor": flavor})
    # Less often: writes cost, and the processors that it takes are those of the cloud.
    asked = [(service, every * 4, ask) for service, every, ask in asked] + [("network", 6, network), ("server", 20, server)]
threads = [threading.Thread(target=again_and_again, args=each, daemon=True) for each in asked]
for thread in threads:
    thread.start()
threads[0].join()
sys.exit("it is meant to go on for ever")
