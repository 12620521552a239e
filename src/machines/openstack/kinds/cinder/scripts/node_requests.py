"""Lets compute nodes send a fixed list of requests for the volumes of every project, and logs each one.

Policy rules are not sufficient, because Cinder limits its database queries to one project unless the request context is
that of an administrator. The token stays unchanged, so other requests and other services get no additional access.
"""

import logging
import re
from typing import Any
from urllib.parse import parse_qs

from oslo_context.context import RequestContext


def apply(role: str, pattern: str) -> None:
    from_environ = RequestContext.from_environ.__func__

    def is_node(environ: dict[str, Any]) -> bool:
        # keystonemiddleware sets these headers from the validated token, and discards the values that a client sends.
        project = environ.get("HTTP_X_PROJECT_DOMAIN_ID"), environ.get("HTTP_X_PROJECT_NAME")
        return project == ("default", "service") and {role, "service"} <= {*environ.get("HTTP_X_ROLES", "").split(",")}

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
        if not (is_node(environ) and is_listed(environ)):
            return from_environ(cls, environ, **kwargs)
        kwargs["roles"] = [*environ["HTTP_X_ROLES"].split(","), "admin", "member", "reader"]
        context = from_environ(cls, environ, **kwargs)
        request = environ["REQUEST_METHOD"], environ["PATH_INFO"], context.user_id, environ.get("REMOTE_ADDR")
        logging.getLogger("cinder.node_requests").info("Elevated the request %s %s of node user %s from %s", *request)
        return context

    RequestContext.from_environ = classmethod(create_context)
