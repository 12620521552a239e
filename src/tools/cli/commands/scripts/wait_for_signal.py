"""Keeps the Pod of `kubectl openstack shell` running."""

import signal

signal.pause()
