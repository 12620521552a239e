"""Loads Cinder's policy before the process accepts requests."""

from cinder import policy

policy.init()
