"""Runs the `sitecustomize.py` of the Memcached client if the container has one. Python imports only one such module."""

import os

cache_client = "/etc/memcached-client/sitecustomize.py"
if os.path.exists(cache_client):
    with open(cache_client) as file:
        exec(file.read(), {"__name__": __name__})
