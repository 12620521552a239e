"""Skips `password_regex` when an administrator sets the password of a service account.

Keystone has a user option for every other policy. No generated password can match every expression, and Heat generates
passwords for its stack users too. The request itself must exempt the user from expiry, lockout and the first-use change.
A user who changes their own password cannot set these options.
"""

from typing import Any

from keystone.common.validation import validators
from keystone.identity.core import Manager

REQUIRED_OPTIONS = (
    "ignore_password_expiry",
    "ignore_lockout_failure_attempts",
    "ignore_change_password_upon_first_use",
)


class ExemptPassword(str):
    """A password that `validate_password` accepts."""


def mark_password(user: Any) -> Any:
    options = user.get("options") or {}
    is_exempt = isinstance(user.get("password"), str) and all(options.get(name) is True for name in REQUIRED_OPTIONS)
    return {**user, "password": ExemptPassword(user["password"])} if is_exempt else user


create, update, validate = Manager.create_user, Manager.update_user, validators.validate_password
Manager.create_user = lambda self, user_ref, *args, **kwargs: create(self, mark_password(user_ref), *args, **kwargs)
Manager.update_user = lambda self, user_id, user_ref, *args, **kwargs: update(
    self, user_id, mark_password(user_ref), *args, **kwargs
)
validators.validate_password = lambda password: None if isinstance(password, ExemptPassword) else validate(password)
