"""Creates the LDAP domains, exempts the operator's accounts from policies, and proves that a local user can log in.

Usage: check_login.py DOMAIN...

The script loads Keystone into its own process, so it needs no running API and no admin password. It does not connect to
a directory, because an outage of a directory must not keep Keystone from starting.
"""

import logging
import os
import secrets
import sys
import uuid
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from keystone import conf, exception
from keystone.common import provider_api, sql
from keystone.identity.backends.sql_model import LocalUser
from keystone.server import wsgi
from werkzeug.test import Client

from pods.keystone_client import POLICY_EXEMPTIONS, WITHOUT_POLICIES_ENV

os.environ.update(WITHOUT_POLICIES_ENV)
# The status quotes the end of the log.
logging.disable(logging.WARNING)
# Keystone parses the command line.
domain_names, sys.argv[1:] = sys.argv[1:], []
application = wsgi.initialize_public_application()
providers = provider_api.ProviderAPIs


def ensure_domain(name: str, domain_id: str, description: str) -> str:
    """Returns the ID of the domain. `domain_id` applies only if the domain is new."""
    with suppress(exception.DomainNotFound):
        return providers.resource_api.get_domain_by_name(name)["id"]
    with suppress(exception.Conflict):  # Another Pod was faster.
        domain = {"id": domain_id, "name": name, "enabled": True, "description": description}
        providers.resource_api.create_domain(domain_id, domain)
    return domain_id


def prepare_ldap_domain(name: str) -> str:
    # User IDs are derived from the domain ID. With a fixed ID, they stay the same if the domain is recreated.
    domain_id = ensure_domain(name, uuid.uuid5(uuid.NAMESPACE_DNS, name).hex, "Users of an LDAP directory")
    with sql.session_for_read() as session:
        if session.query(LocalUser).filter_by(domain_id=domain_id).count() > 0:
            sys.exit(f"The domain {name} has local users, who could no longer log in. Use another name in spec.ldap.")
    return domain_id


def list_operator_accounts() -> Iterator[Any]:
    """Finds the administrators, and the users of the service project that are exempt from password expiry."""
    users, resources = providers.identity_api.driver, providers.resource_api
    with suppress(exception.NotFound):
        yield users.get_user_by_name("admin", "default")
    with suppress(exception.NotFound):
        yield users.get_user_by_name("heat_admin", resources.get_domain_by_name("heat")["id"])
    with suppress(exception.ProjectNotFound):
        project_id = resources.get_project_by_name("service", "default")["id"]
        assignments = providers.assignment_api.driver.list_role_assignments(project_ids=[project_id])
        for user_id in {each["user_id"] for each in assignments if "user_id" in each}:
            with suppress(exception.UserNotFound):
                if (user := users.get_user(user_id))["options"].get("ignore_password_expiry"):
                    yield user


def exempt_operator_accounts() -> None:
    for user in list_operator_accounts():
        if not all(user["options"].get(option) for option in POLICY_EXEMPTIONS):
            providers.identity_api.update_user(user["id"], {"options": dict(POLICY_EXEMPTIONS)})


def check_local_login() -> None:
    """Logs in as a temporary user without roles."""
    domain_id = conf.CONF.identity.default_domain_id
    try:
        providers.resource_api.get_domain(domain_id)
    except exception.DomainNotFound:  # The bootstrap Job of a new Keystone has not created it yet.
        ensure_domain("Default", domain_id, "The default domain")
    password = secrets.token_urlsafe()
    user = {"name": f"login-check-{uuid.uuid4().hex}", "domain_id": domain_id, "enabled": True, "password": password}
    user_id = providers.identity_api.create_user(user)["id"]
    try:
        identity = {"methods": ["password"], "password": {"user": {"id": user_id, "password": password}}}
        response = Client(application).post("/v3/auth/tokens", json={"auth": {"identity": identity}})
    finally:
        providers.identity_api.delete_user(user_id)
    if response.status_code != 201:
        sys.exit(f"A local user cannot log in with the new configuration: HTTP {response.status}")


domain_ids = {name: prepare_ldap_domain(name) for name in domain_names}
try:
    check_local_login()
except Exception as error:
    sys.exit(f"A local user cannot log in with the new configuration: {type(error).__name__}: {error}")
exempt_operator_accounts()
for name, domain_id in domain_ids.items():
    if domain_id not in providers.identity_api.domain_configs:
        sys.exit(
            f"Keystone ignores the LDAP domain {name}. Remove the [identity] domain options from spec.extraConfig."
        )
