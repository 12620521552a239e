"""Loads Manila's policy before the process accepts requests."""

from manila import policy

policy.init()
