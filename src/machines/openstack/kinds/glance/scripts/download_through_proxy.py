"""Sends the proxied requests of an image import to the proxy. Glance still filters the addresses of the URL's host."""

import urllib.request
from typing import Any

from glance.common.scripts import utils


def bypass_pinning(handler: Any, base: Any, method: str) -> None:
    open_pinned = getattr(handler, method)

    def open_request(self: Any, request: Any) -> Any:
        if not (request.has_proxy() or request._tunnel_host):
            return open_pinned(self, request)
        utils._pinned_ip_for_request(request)
        return getattr(base, method)(self, request)

    setattr(handler, method, open_request)


bypass_pinning(utils._ValidatedExternalHTTPHandler, urllib.request.HTTPHandler, "http_open")
bypass_pinning(utils._ValidatedExternalHTTPSHandler, urllib.request.HTTPSHandler, "https_open")
