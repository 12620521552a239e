"""Replaces the client with which Glance forwards a request to the Pod that has staged an image.

Source: `_proxy_request_to_host` in `glance/api/v2/images.py`. That function expects the exceptions and responses of
`requests`, but gets a keystoneauth session, which raises other exceptions. The session also verifies the certificate
against the Pod's IP address, whereas the certificate names the Service.
"""

import os
from typing import Any

import requests
from glance import context
from oslo_config import cfg

CONNECT_TIMEOUT_SECONDS = 5


class PodAdapter(requests.adapters.HTTPAdapter):
    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        super().init_poolmanager(*args, **kwargs, server_hostname=os.environ["GLANCE_SERVICE_HOSTNAME"])


class PodSession(requests.Session):
    def request(self, *args: Any, **kwargs: Any) -> Any:
        # The address of a deleted Pod usually drops packets.
        return super().request(*args, **{**kwargs, "timeout": (CONNECT_TIMEOUT_SECONDS, kwargs.get("timeout"))})


def create_client(request_context: Any) -> requests.Session:
    session = PodSession()
    # Do not send the request to an HTTP proxy.
    session.trust_env = False
    session.verify = cfg.CONF.keystone_authtoken.cafile or True
    session.headers["X-Auth-Token"] = request_context.auth_token
    session.mount("https://", PodAdapter())
    return session


context.get_ksa_client = create_client
