"""The step of Horizon in `kubectl openstack verify`."""

import os
import re
from typing import Any, Optional

import requests

from pods.cloud_checks import CheckError
from pods.smoke_step import Run, Step

# Browsers limit the name and the value of a cookie to 4096 bytes.
MAX_COOKIE_BYTES = 4096 - len("sessionid")


def check_sign_in(run: Run) -> str:
    """Signs in to Horizon as a browser does, and lists the flavors through it."""
    url = run.urls["sign-in"]
    cookies: dict[str, str] = {}

    def send(path: str, form: Optional[dict[str, str]] = None, **headers: str) -> Any:
        # A cookie jar would withhold the cookies from an http URL if the public URL uses https.
        response = requests.request(
            "POST" if form else "GET",
            url + path,
            data=form,
            cookies=cookies,
            headers={"Origin": url, **headers},
            verify=os.environ.get("OS_CACERT", True),
            allow_redirects=False,
            timeout=60,
        )
        cookies.update(response.cookies.get_dict())
        if response.status_code >= 400:
            raise CheckError(f"{url}{path} returns HTTP {response.status_code}")
        return response

    page = send("/auth/login/").text
    for path in re.findall(r'(?:src|href)="(/static/[^"]+\.(?:css|js))"', page):
        send(path)
    form = {"username": run.context.name, "password": run.password, "domain": os.environ["OS_USER_DOMAIN_NAME"]}
    result = send("/auth/login/", {**form, **dict(re.findall(r'name="(region|csrf\w+)"\s+value="([^"]*)"', page))})
    if result.headers.get("Location") != "/":
        raise CheckError(f"{url} rejected the sign-in of the test user, although Keystone accepts the password")
    if (size := len(cookies["sessionid"])) > MAX_COOKIE_BYTES:
        raise CheckError(
            f"The session cookie has {size} bytes, which browsers reject. The catalog has too many entries"
        )
    if send("/project/api_access/").is_redirect:
        raise CheckError(f"{url} does not accept its own session cookie")
    send("/api/nova/flavors/", None, **{"X-Requested-With": "XMLHttpRequest"})
    return f"Signed in to Horizon and listed the flavors. The session cookie has {size} of {MAX_COOKIE_BYTES} bytes"


STEP = Step(check_sign_in)
