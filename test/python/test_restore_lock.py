from types import SimpleNamespace

import pytest

from pods.restore_lock import LOCK_REASON, PREVIOUS_LOCK, is_restore_lock, matches_domain


@pytest.mark.parametrize(
    ("locked_by", "reason", "expected"),
    [
        ("admin", LOCK_REASON, True),
        ("admin", f"{LOCK_REASON}{PREVIOUS_LOCK}owner: mine", True),
        ("owner", LOCK_REASON, False),
        ("admin", None, False),
    ],
)
def test_recognizes_only_the_lock_of_a_restore(locked_by, reason, expected):
    assert is_restore_lock(locked_by, reason) is expected


@pytest.mark.parametrize(
    ("record", "domain", "expected"),
    [
        ({"vm_state": "active"}, "running", True),
        ({"vm_state": "active"}, "stopped", False),
        ({"vm_state": "active"}, None, False),
        ({"vm_state": "active", "task_state": "deleting"}, "running", False),
        ({"vm_state": "building"}, "running", False),
        ({"vm_state": "error"}, None, False),
        ({"vm_state": "error", "launched_at": None}, None, True),
    ],
)
def test_confirms_an_instance_only_if_its_domain_matches(record, domain, expected):
    instance = SimpleNamespace(**{"task_state": None, "launched_at": "then"} | record)
    assert matches_domain(instance, domain) is expected
