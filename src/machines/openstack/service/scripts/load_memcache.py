"""Runs the installed python-memcached as this module. The operator appends the patch `memcached-tls`.

Pods mount this file as memcache.py on PYTHONPATH. It therefore runs only when OpenStack imports that module, which is
after eventlet has patched the sockets. Python's import lock keeps other threads from using the unpatched module.
"""

import sys
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Any

installed: Any = PathFinder.find_spec("memcache", [path for path in sys.path if Path(path) != Path(__file__).parent])
if installed is None:
    raise ImportError("The image must contain the Python package python-memcached")
exec(installed.loader.get_code("memcache"), globals())
