"""Loads patches into each interpreter of a container. Python imports this module from $PYTHONPATH when it starts."""

import os

from pods.load_patch import load_modules

for variable in ("SITE_PATCHES", "CACHE_CLIENT_PATCHES"):
    load_modules(os.environ.get(variable, "[]"), log_once=True)
