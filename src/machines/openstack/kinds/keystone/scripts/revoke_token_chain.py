"""Revokes the tokens that were obtained with a revoked token, as Keystone does since 2026.2."""

from typing import Any

from keystone.revoke.core import Manager

revoke_by_audit_id = Manager.revoke_by_audit_id


def revoke_with_chain(self: Any, audit_id: str) -> None:
    revoke_by_audit_id(self, audit_id)
    # An event without an ID would match every token.
    if audit_id:
        self.revoke_by_audit_chain_id(audit_id)


Manager.revoke_by_audit_id = revoke_with_chain
