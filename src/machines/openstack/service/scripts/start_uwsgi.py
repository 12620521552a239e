"""Prepares a uWSGI process before it loads the application. uwsgi.ts sets $STARTUP_MODULES."""

import os

import pods.relaxed_gc

from pods.load_patch import load_modules

load_modules(os.environ["STARTUP_MODULES"])
