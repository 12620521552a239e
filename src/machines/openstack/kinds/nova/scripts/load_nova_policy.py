"""Loads Nova's policy before the process accepts requests."""

from nova import policy

policy.init()
