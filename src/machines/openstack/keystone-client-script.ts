/**
 * Python code that Jobs prepend to their scripts to call Keystone. Its helpers are idempotent: they read the current
 * state and change only what differs. A request that Keystone rejects fails the script. Passwords are read from files.
 */
export const keystoneClientPrelude = `import json
import sys
import time

from keystoneauth1 import exceptions
from keystoneauth1.identity import v3
from keystoneauth1.session import Session


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def login(url, username, password, project):
    return Session(auth=v3.Password(
        auth_url=url, username=username, password=password,
        user_domain_id="default", project_name=project, project_domain_id="default",
    ))


class Keystone:
    def __init__(self, url, password, user="admin", project="admin"):
        self.url = url
        self.session = login(url, user, password, project)
        # The API may be starting still, or the Service not lead to new Pods yet.
        deadline = time.monotonic() + 300
        while True:
            try:
                self.session.get_token()
                return
            except (exceptions.ConnectFailure, exceptions.RetriableConnectionFailure) as error:
                if time.monotonic() > deadline:
                    sys.exit(f"Keystone at {url} is unreachable: {error}")
                time.sleep(0.5)

    def request(self, method, path, **body):
        answer = self.session.request(
            self.url + path, method, json=body or None, authenticated=True, connect_retries=6,
        )
        return answer.json() if answer.content else None

    def only(self, kind, query):
        found = self.request("GET", f"/{kind}s?{query}")[kind + "s"]
        if len(found) > 1:
            sys.exit(f"Expected one {kind} matching {query} in Keystone, but found {len(found)}. Delete the duplicates.")
        return found[0] if found else None

    def want(self, kind, query, body):
        """The one that the query finds, made where there is none and set where a field of it differs."""
        found = self.only(kind, query)
        if found is None:
            print("Created", kind, query)
            return self.request("POST", f"/{kind}s", **{kind: body})[kind]
        changes = {name: value for name, value in body.items() if name in found and found[name] != value}
        if changes:
            print("Updated", kind, query, sorted(changes))
            self.request("PATCH", f"/{kind}s/{found['id']}", **{kind: changes})
        return found

    def endpoints(self, service, region, wanted):
        """One endpoint of this region for each interface, with this URL."""
        found = self.request("GET", f"/endpoints?service_id={service}")["endpoints"]
        for interface, url in wanted.items():
            here = [e for e in found if e["interface"] == interface and e["region_id"] == region]
            if not here:
                self.request("POST", "/endpoints", endpoint={
                    "service_id": service, "interface": interface, "region_id": region, "url": url,
                })
                print("Created endpoint", interface)
            elif here[0]["url"] != url:
                self.request("PATCH", "/endpoints/" + here[0]["id"], endpoint={"url": url})
                print("Updated endpoint", interface)
            for double in here[1:]:
                self.request("DELETE", "/endpoints/" + double["id"])
                print("Deleted duplicate endpoint", interface)
`;
