"""Adds `totp` to the authentication methods of the image, whose default list differs between releases.

A token stores its methods as positions in that list. Repeating the first method keeps `totp` at the same position when
a release appends a method, as 2026.2 does, so tokens keep their meaning across an upgrade.
"""

from keystone.auth import core
from keystone.conf import CONF

TOTP_POSITION = 10

padding = CONF.auth.methods[:1] * (TOTP_POSITION - len(CONF.auth.methods))
CONF.set_override("methods", [*CONF.auth.methods, *padding, "totp"], "auth")
core.AUTH_PLUGINS_LOADED = False
core.load_auth_methods()
