"""Loads Barbican's policy before the process accepts requests."""

from barbican.common import policy

policy.init()
