"""Loads Neutron's policy before the process accepts requests."""

from neutron import policy

policy.init()
