"""Lets compute nodes send a fixed list of requests for the resources of every project.

Policy rules are not sufficient, because Cinder limits its database queries to one project unless the request context is
that of an administrator. The token stays unchanged, so other requests and other services get no additional access.
"""

import re
from typing import Any
from urllib.parse import parse_qs

from oslo_context.context import RequestContext


def allow_node_requests(role: str, pattern: str) -> None:
    from_environ = RequestContext.from_environ.__func__

    def is_listed(environ: dict[str, Any]) -> bool:
        query = environ.get("QUERY_STRING", "")
        # Nova's writes have no parameters. In Cinder, they would extend a deletion to attached volumes and snapshots.
        if query and environ["REQUEST_METHOD"] != "GET":
            return False
        # This parameter replaces the method of a request during routing.
        if "_method" in parse_qs(query.replace(";", "&")):
            return False
        return re.fullmatch(pattern, f"{environ['REQUEST_METHOD']} {environ['PATH_INFO']}") is not None

    def create_context(cls: type, environ: dict[str, Any], **kwargs: Any) -> Any:
        # keystonemiddleware sets this header from the validated token, and discards the value that a client sends.
        roles = environ.get("HTTP_X_ROLES", "").split(",")
        if {role, "service"} <= {*roles} and is_listed(environ):
            kwargs["roles"] = [*roles, "admin", "member", "reader"]
        return from_environ(cls, environ, **kwargs)

    RequestContext.from_environ = classmethod(create_context)
