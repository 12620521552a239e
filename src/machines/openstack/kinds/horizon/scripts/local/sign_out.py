"""Revokes the tokens of a session at sign-out. Horizon only deletes the cookie, so a copy of it would keep working.

Keystone revokes a whole chain of tokens together with its first one. That includes the tokens of the projects that the
user has left, which the session no longer holds. The patch `keystone-revoke-chain` adds this to older releases.
"""

import logging
import posixpath
from typing import Any

from django.conf import settings
from django.contrib.auth.signals import user_logged_in, user_logged_out
from django.dispatch import receiver
from keystoneauth1 import exceptions
from openstack_auth.utils import get_client_ip, get_session


@receiver(user_logged_in)
def keep_first_token(request: Any, user: Any, **_: Any) -> None:
    """After single sign-on, Horizon would keep only the token that it has obtained with the posted one."""
    if request.resolver_match.url_name == "websso":
        user.token.unscoped_token = request.session["unscoped_token"] = request.POST["token"]


@receiver(user_logged_out)
def revoke_first_token(request: Any, **_: Any) -> None:
    if (token := request.session.get("unscoped_token")) is None:
        return
    session = get_session(original_ip=get_client_ip(request), timeout=10)
    headers = {"X-Auth-Token": token, "X-Subject-Token": token}
    try:
        url = posixpath.join(settings.OPENSTACK_KEYSTONE_URL, "auth/tokens")
        session.delete(url, headers=headers, authenticated=False, connect_retries=2, status_code_retries=2)
    except (exceptions.Unauthorized, exceptions.NotFound):
        pass  # The token has expired, or is already revoked.
    except exceptions.ClientException as error:
        # The browser must lose its cookie even while Keystone is down.
        logging.getLogger(__name__).error("Cannot revoke the token of user %s: %s", request.user.id, error)
