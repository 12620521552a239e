"""Makes Keystone try an LDAP server last for five minutes after a connection to it has failed.

A sign-in opens up to ten connections. libldap would wait for an unreachable server in each of them.
The processes of a Pod share the failures through files.
"""

import copy
import logging
import tempfile
import time
from pathlib import Path
from typing import Any
from urllib.parse import quote

import ldap
from keystone.exception import LDAPServerConnectionError
from keystone.identity.backends.ldap.common import BaseLdap

from pods.ldap_probe import is_handshake_late

RETRY_SECONDS = 300
SERVER_ERRORS = (LDAPServerConnectionError, ldap.TIMEOUT, ldap.CONNECT_ERROR, ldap.UNAVAILABLE, ldap.BUSY)

connect_to_server = BaseLdap.get_connection


def failure_file(url: str) -> Path:
    return Path(tempfile.gettempdir(), "failed-" + quote(url, safe="")[-200:])


def recent_failure_time(url: str) -> float:
    """Returns the Unix time of the last failure, or 0 if the server is due for another attempt."""
    failed_at = failure_file(url).stat().st_mtime if failure_file(url).exists() else 0
    return failed_at if time.time() - failed_at < RETRY_SECONDS else 0


def connect_with_failover(self: Any, *args: Any, **kwargs: Any) -> Any:
    if self.use_pool:  # The pool selects the server.
        return connect_to_server(self, *args, **kwargs)
    driver = copy.copy(self)
    for url in sorted(self.LDAP_URL.split(","), key=recent_failure_time):
        driver.LDAP_URL = url
        try:
            if is_handshake_late(url, self.conn_timeout if self.conn_timeout > 0 else None):
                raise ldap.TIMEOUT
            return connect_to_server(driver, *args, **kwargs)
        except SERVER_ERRORS as error:
            logging.getLogger("keystone.ldap").warning("Cannot connect to %s: %s", url, type(error).__name__)
            failure_file(url).touch()
    raise LDAPServerConnectionError(url=self.LDAP_URL)


BaseLdap.get_connection = connect_with_failover
