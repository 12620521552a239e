"""Runs `glance-status` with the given arguments, after registering the options that its checks read."""

import sys

import glance.common.config  # noqa: F401 (registers the options)
from glance.cmd import status

sys.exit(status.main())
