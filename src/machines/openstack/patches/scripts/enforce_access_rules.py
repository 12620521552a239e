"""Applies the access rules of an application credential unless the request has a valid token of a service."""

from types import SimpleNamespace
from typing import Any

from keystonemiddleware.auth_token import BaseAuthProtocol

validate_allowed_request = BaseAuthProtocol.validate_allowed_request


def validate_unless_sent_by_service(self: Any, request: Any, token: Any) -> None:
    if request.service_token and not (self._service_token_roles_required and request.service_token_valid):
        request = SimpleNamespace(method=request.method, path=request.path, service_token=None)
    validate_allowed_request(self, request, token)


BaseAuthProtocol.validate_allowed_request = validate_unless_sent_by_service
