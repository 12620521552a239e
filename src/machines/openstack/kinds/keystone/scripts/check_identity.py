"""Checks LDAP directories, an OpenID Connect provider or an object store repeatedly, and applies mappings in Keystone.

Usage: check_identity.py ldap|oidc|object-store SETTINGS_FILE

The file holds a JSON list of sources (see `IdentityCheck`). $OS_PASSWORD belongs to the admin user at $OS_AUTH_URL, or
to the user of the object store. The file "passed" exists in the temporary directory while every source works.

The operator reads only the Pod's status, so the script reports a new problem by exiting with a result that
has the index of the source. After the restart, the script keeps running while the problem is unchanged. It
therefore notices a repair without waiting for the kubelet's back-off.
"""

import base64
import hashlib
import json
import os
import re
import signal
import ssl
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import closing, suppress
from functools import cache
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any, Optional
from urllib.parse import quote_plus, urlencode, urlsplit

from keystoneauth1 import exceptions

from pods.keystone_client import Keystone
from pods.ldap_probe import is_handshake_late
from pods.result import CheckError

# The codes of the problems, most severe first.
CODES = ("unreachable", "rejected", "misconfigured", "mappingFailed", "degraded")
TIMEOUT_SECONDS = 5
INTERVAL_SECONDS = 20
RETRY_SECONDS = 10
# The mapping is applied again at this interval, which reverts manual changes.
SYNC_INTERVAL_SECONDS = 300
GROUP_DESCRIPTION = "Managed through spec.oidc.mapping"

Source = dict[str, Any]


def describe_ldap_error(error: Exception) -> str:
    fields = error.args[0] if error.args and isinstance(error.args[0], dict) else {}
    return ": ".join(fields[key] for key in ("desc", "info") if fields.get(key)) or type(error).__name__


def bind_to_directory(source: Source) -> tuple[Any, str]:
    """Returns a connection to the first server that responds, and the errors of all servers that do not."""
    import ldap

    connections, errors = [], []
    for url in source["urls"]:
        connection = ldap.initialize(url)
        connection.timeout = TIMEOUT_SECONDS
        connection.set_option(ldap.OPT_NETWORK_TIMEOUT, TIMEOUT_SECONDS)
        connection.set_option(ldap.OPT_TIMEOUT, TIMEOUT_SECONDS)
        connection.set_option(ldap.OPT_REFERRALS, 0)
        if "caFile" in source:
            connection.set_option(ldap.OPT_X_TLS_CACERTFILE, source["caFile"])
            connection.set_option(ldap.OPT_X_TLS_REQUIRE_CERT, ldap.OPT_X_TLS_DEMAND)
            connection.set_option(ldap.OPT_X_TLS_NEWCTX, 0)
        try:
            if is_handshake_late(url, TIMEOUT_SECONDS):
                raise ldap.TIMEOUT
            if source["startTLS"]:
                connection.start_tls_s()
            connection.simple_bind_s(source.get("bindDN", ""), source["secret"])
            connections.append(connection)
        except ldap.LDAPError as error:
            if not connections and isinstance(
                error, (ldap.INVALID_CREDENTIALS, ldap.INVALID_DN_SYNTAX, ldap.INAPPROPRIATE_AUTH)
            ):
                raise CheckError("rejected", describe_ldap_error(error)) from error
            errors.append(f"{url}: {describe_ldap_error(error)}")
    if not connections:
        raise CheckError("unreachable", "; ".join(errors))
    return connections[0], "; ".join(errors)


def check_directory(source: Source) -> str:
    """Returns the errors of the unreachable servers of a directory that still works."""
    import ldap

    connection, server_errors = bind_to_directory(source)
    for field in ("users", "groups"):
        search = source[field]
        required = f"(objectClass={search['objectClass']})({search['idAttribute']}=*)({search['nameAttribute']}=*)"
        query = f"(&{required}{search.get('filter', '')})"
        try:
            found = connection.search_ext_s(
                search["baseDN"], ldap.SCOPE_SUBTREE, query, ["1.1"], timeout=TIMEOUT_SECONDS, sizelimit=1
            )
        except ldap.SIZELIMIT_EXCEEDED:
            continue
        except ldap.LDAPError as error:
            cause = "unreachable" if isinstance(error, (ldap.SERVER_DOWN, ldap.TIMEOUT)) else "misconfigured"
            raise CheckError(cause, f"Search in {search['baseDN']}: {describe_ldap_error(error)}") from error
        # A result without a DN is a referral.
        if field == "users" and not any(dn for dn, _ in found):
            raise CheckError("misconfigured", f"No entry in {search['baseDN']} matches {query}")
    with suppress(ldap.LDAPError):
        connection.unbind_s()
    return server_errors


def request_provider(
    source: Source, url: str, form: Optional[dict[str, str]] = None, **headers: str
) -> tuple[int, Any]:
    """Returns the status and the JSON object of the response. Any other body is returned as an empty object."""
    request = urllib.request.Request(url, urlencode(form).encode() if form else None, headers)
    try:
        context = ssl.create_default_context(cafile=source.get("caFile"))
        try:
            response = urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS, context=context)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            status, body = response.status, response.read()
    except (OSError, HTTPException) as error:
        raise CheckError("unreachable", getattr(error, "reason", error)) from error
    if status >= 500:
        raise CheckError("unreachable", f"{url} returns HTTP {status}")
    with suppress(ValueError):
        if isinstance(parsed := json.loads(body), dict):
            return status, parsed
    return status, {}


def check_provider(source: Source, is_sync_due: bool) -> None:
    status, metadata = request_provider(source, source["discoveryURL"])
    if "issuer" not in metadata or "token_endpoint" not in metadata:
        raise CheckError("misconfigured", f"{source['discoveryURL']} returns HTTP {status} without provider metadata")
    if metadata["issuer"] != source["issuer"]:
        raise CheckError("misconfigured", f"The provider reports the issuer {metadata['issuer']}")
    if not is_sync_due:
        return
    # A provider authenticates the client before it rejects this code. It may log the attempt, so the request is rare.
    form = {"grant_type": "authorization_code", "code": "client-check", "redirect_uri": source["issuer"]}
    headers = {}
    if "client_secret_basic" in metadata.get("token_endpoint_auth_methods_supported", ["client_secret_basic"]):
        credentials = f"{quote_plus(source['clientID'])}:{quote_plus(source['secret'])}"
        headers["Authorization"] = f"Basic {base64.b64encode(credentials.encode()).decode()}"
    else:
        form.update(client_id=source["clientID"], client_secret=source["secret"])
    status, reply = request_provider(source, metadata["token_endpoint"], form, **headers)
    if status == 401 or reply.get("error") == "invalid_client":
        raise CheckError("rejected", f"The token endpoint returns HTTP {status} {reply.get('error', '')}")


def find(keystone: Keystone, kind: str, **query: str) -> Any:
    return keystone.find_one(kind, urlencode(query))


def find_or_create(keystone: Keystone, kind: str, description: str, **query: str) -> Any:
    body = {kind: {**query, "description": description}}
    return find(keystone, kind, **query) or keystone.request("POST", f"/{kind}s", **body)[kind]


def apply_grants(keystone: Keystone, source: Source, domain_id: str, find_group: Callable[[Any], Any]) -> None:
    """Assigns the roles of the mapping to their groups, and revokes the assignments that it no longer lists.

    A project tag records each assignment, so that assignments by an administrator are left alone. An invalid entry does
    not prevent the other entries from being applied.
    """
    prefix = f"mapping:{domain_id}:"
    desired, missing = set(), []
    find_named = cache(lambda kind, name: find(keystone, kind, name=name))
    for entry in source.get("mapping", []):
        group = find_group(entry)
        domain = find_named("domain", entry.get("projectDomain", source["domain"]))
        if group is None or domain is None:
            missing.append(f"the domain {entry['projectDomain']}" if group else f"the group {entry['group']}")
            continue
        project = find_or_create(keystone, "project", "", name=entry["project"], domain_id=domain["id"])
        for name in entry["roles"]:
            if role := find_named("role", name):
                desired.add((project["id"], f"{prefix}{group['id']}:{role['id']}"))
            else:
                missing.append(f"the role {name}")

    def assignment_path(project_id: str, tag: str) -> str:
        group_id, role_id = tag.removeprefix(prefix).split(":")
        return f"/projects/{project_id}/groups/{group_id}/roles/{role_id}"

    projects = keystone.list_all("/projects")
    recorded = {(each["id"], tag) for each in projects for tag in each["tags"] if tag.startswith(prefix)}
    for project_id, tag in recorded - desired:
        with suppress(exceptions.NotFound):
            keystone.request("DELETE", assignment_path(project_id, tag))
        keystone.request("DELETE", f"/projects/{project_id}/tags/{tag}")
        print("Revoked", assignment_path(project_id, tag))
    for project_id, tag in desired:
        if (project_id, tag) not in recorded:
            keystone.request("PUT", f"/projects/{project_id}/tags/{tag}")
        try:
            keystone.request("HEAD", assignment_path(project_id, tag))
        except exceptions.NotFound:
            keystone.request("PUT", assignment_path(project_id, tag))
            print("Granted", assignment_path(project_id, tag))
    if missing:
        raise CheckError("mappingFailed", f"Keystone cannot find {', '.join(dict.fromkeys(missing))}"[:500])


def sync_directory(keystone: Keystone, source: Source) -> None:
    domain = find(keystone, "domain", name=source["domain"])
    if domain is None:
        raise CheckError("mappingFailed", "The domain was deleted. Restart the Keystone API Pods to create it again")
    apply_grants(
        keystone,
        source,
        domain["id"],
        lambda entry: find(keystone, "group", name=entry["group"], domain_id=domain["id"]),
    )


def claim_variable(claim: str) -> str:
    """Returns the name under which mod_auth_openidc passes a claim to Keystone."""
    return "OIDC-" + claim.replace(":", "-").replace("/", "-")


def group_name(entry: Any) -> str:
    """The hash keeps names distinct, although Keystone limits their length and ignores their case."""
    name = f"{entry['claim']}={entry['value']}"
    return f"{name[:50]} {hashlib.sha256(name.encode()).hexdigest()[:12]}"


def put_federation_object(keystone: Keystone, path: str, kind: str, body: Any, **initial: Any) -> Any:
    """Creates or updates an object that has a fixed ID. The `initial` fields are set only at creation."""
    try:
        found = keystone.request("GET", f"/OS-FEDERATION/{path}")[kind]
    except exceptions.NotFound:
        return keystone.request("PUT", f"/OS-FEDERATION/{path}", **{kind: {**body, **initial}})[kind]
    if any(found.get(name) != value for name, value in body.items()):
        keystone.request("PATCH", f"/OS-FEDERATION/{path}", **{kind: body})
    return found


def sync_provider(keystone: Keystone, source: Source) -> None:
    """Maps each claim value to a group. Unlike a direct assignment, the membership expires."""
    provider_id = source["identityProvider"]
    provider_path = f"identity_providers/{provider_id}"
    domain_id = find_or_create(keystone, "domain", "Users of an OpenID Connect provider", name=source["domain"])["id"]
    issuers = {"remote_ids": [source["issuer"]]}
    provider = put_federation_object(
        keystone, provider_path, "identity_provider", issuers, domain_id=domain_id, enabled=True
    )
    if provider["domain_id"] != domain_id:
        raise CheckError(
            "mappingFailed", f"The identity provider {provider_id} has another domain. Restore spec.oidc.domain"
        )

    entries = {group_name(entry): entry for entry in source["mapping"]}
    groups = {
        name: find_or_create(keystone, "group", GROUP_DESCRIPTION, name=name, domain_id=domain_id) for name in entries
    }
    user_claims = [{"type": claim_variable(claim)} for claim in ("sub", source["usernameClaim"])]
    rules = [
        {
            "remote": [*user_claims, {"type": claim_variable(entry["claim"]), "any_one_of": [entry["value"]]}],
            "local": [{"user": {"id": "{0}", "name": "{1}"}}, {"group": {"id": groups[name]["id"]}}],
        }
        for name, entry in entries.items()
    ]
    put_federation_object(keystone, f"mappings/{provider_id}", "mapping", {"rules": rules})
    protocol = {"mapping_id": provider_id, "remote_id_attribute": claim_variable("iss")}
    put_federation_object(keystone, f"{provider_path}/protocols/{source['protocol']}", "protocol", protocol)
    for group in keystone.list_all("/groups", domain_id=domain_id):
        if group.get("description") == GROUP_DESCRIPTION and group["name"] not in groups:
            keystone.request("DELETE", f"/groups/{group['id']}")
    apply_grants(keystone, source, domain_id, lambda entry: groups[group_name(entry)])


def check_object_store(source: Source) -> None:
    """Sends a new token, because RGW caches tokens and its health check does not contact Keystone."""
    try:
        account = source["user"], source["project"]
        session = Keystone(os.environ["OS_AUTH_URL"], os.environ["OS_PASSWORD"], *account).session
    except exceptions.ClientException as error:
        sys.exit(f"Cannot log in to Keystone as {source['user']}: {error}")
    url = urlsplit(source["url"] % {"project_id": session.get_project_id()})
    # RGW contacts Keystone twice before it responds.
    timeout = 6 * TIMEOUT_SECONDS
    try:
        connection = HTTPConnection(url.netloc, timeout=timeout)
        if url.scheme == "https":
            context = ssl.create_default_context(cadata=source.get("ca"))
            connection = HTTPSConnection(url.netloc, timeout=timeout, context=context)
        with closing(connection):
            connection.request("HEAD", url.path, headers={"X-Auth-Token": session.get_token()})
            response = connection.getresponse()
    except (OSError, HTTPException) as error:
        raise CheckError("unreachable", error) from error
    if response.status >= 300 or response.getheader("X-Account-Container-Count") is None:
        cause = (
            "rejected"
            if response.status in (401, 403)
            else "unreachable"
            if response.status >= 500
            else "misconfigured"
        )
        raise CheckError(cause, f"HEAD {url.path} returns HTTP {response.status}")


def check_source(source_type: str, source: Source) -> None:
    """Checks the server of a source, and applies the mapping if that is due."""
    if source_type == "object-store":
        check_object_store(source)
        return
    is_sync_due = time.monotonic() >= source.get("nextSync", 0)
    server_errors = ""
    if source_type == "ldap":
        server_errors = check_directory(source)
    else:
        check_provider(source, is_sync_due)
    if is_sync_due:
        sync_source(source_type, source)
    if server_errors:
        raise CheckError("degraded", server_errors)


def sync_source(source_type: str, source: Source) -> None:
    try:
        keystone = Keystone(os.environ["OS_AUTH_URL"], os.environ["OS_PASSWORD"])
        (sync_directory if source_type == "ldap" else sync_provider)(keystone, source)
    except exceptions.ClientException as error:
        raise CheckError("mappingFailed", error) from error
    source["nextSync"] = time.monotonic() + SYNC_INTERVAL_SECONDS


def main(source_type: str, settings_file: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    sources = json.loads(Path(settings_file).read_bytes())
    passed_file, reported_file = (Path(tempfile.gettempdir(), name) for name in ("passed", "reported"))
    passed_file.unlink(missing_ok=True)
    # The file is consumed, so that the problem is reported again after a restart that has another cause.
    reported = reported_file.read_text() if reported_file.exists() else None
    reported_file.unlink(missing_ok=True)
    previous = None
    while True:
        problems = []
        for index, source in enumerate(sources):
            try:
                check_source(source_type, source)
            except CheckError as error:
                problems.append((CODES.index(error.code), index, " ".join(str(error).split())))
        rank, index, detail = min(problems, default=(0, 0, ""))
        cause = (rank, index) if problems else None
        # The failure of another server is a new problem.
        problem = f"{cause} {re.findall(r'ldaps?://[^ ]+', detail)}"
        if cause is None:
            reported = None
            passed_file.touch()
        elif cause == previous and problem != reported:  # A single failure can be a restart of the server.
            reported_file.write_text(problem)
            CheckError(CODES[rank], detail, index=index).exit()
        previous = cause
        time.sleep(INTERVAL_SECONDS if cause is None else RETRY_SECONDS)


main(*sys.argv[1:])
