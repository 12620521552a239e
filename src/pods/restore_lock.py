"""The lock that a restore sets on each instance (see `import.sh`), and the rule for releasing it."""

from typing import Any, Optional

LOCK_REASON = "Locked by a restore until the compute node confirms the instance"
PREVIOUS_LOCK = "; previous lock: "
ANY_STATE = ("running", "paused", "stopped")
# The states of a libvirt domain that are consistent with each `vm_state`.
DOMAIN_STATES = {
    "active": ("running",),
    "rescued": ("running",),
    "paused": ("paused",),
    "stopped": ("stopped",),
    "suspended": ("stopped",),
    "shelved": ("stopped",),
    "soft-delete": ("stopped",),
    "resized": ANY_STATE,
    "error": ANY_STATE,
}


def is_restore_lock(locked_by: Optional[str], reason: Optional[str]) -> bool:
    return locked_by == "admin" and (reason or "").startswith(LOCK_REASON)


def matches_domain(instance: Any, domain_state: Optional[str]) -> bool:
    """`domain_state` is one of `ANY_STATE`, or None if the instance's host does not define the domain."""
    if instance.task_state is not None:
        return False
    if domain_state is None:
        return instance.vm_state == "error" and instance.launched_at is None
    return domain_state in DOMAIN_STATES.get(instance.vm_state, ())
