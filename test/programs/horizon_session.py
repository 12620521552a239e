"""Signs in to the real Horizon, switches the project, and signs out.

Reads {form, path, project} from standard input. Prints the HTTP status with which Keystone responds to each token of
the session, before and after the sign-out.
"""

import json
import sys

import requests
from django.conf import settings
from django.test import Client

import local.preload  # noqa: F401

inputs, browser = json.load(sys.stdin), Client()
response = browser.post(inputs["path"], inputs["form"])
assert response.headers["Location"] == "/", response.cookies
tokens = {browser.session["unscoped_token"], browser.session["token"].id}
browser.get(f"/auth/switch/{inputs['project']}/")
tokens.add(browser.session["token"].id)


def use_tokens():
    url = settings.OPENSTACK_KEYSTONE_URL + "/auth/projects"
    return [requests.get(url, headers={"X-Auth-Token": token}, timeout=60).status_code for token in tokens]


before = use_tokens()
assert browser.post("/auth/logout/").status_code == 302
print(json.dumps({"before": before, "after": use_tokens()}))
