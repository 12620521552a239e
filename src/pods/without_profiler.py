"""Imports keystoneauth without its optional profiler, which takes most of the start of a Job. Import it first."""

import importlib
import sys

if "osprofiler" not in sys.modules:
    sys.modules["osprofiler"] = None  # type: ignore[assignment]
    importlib.import_module("keystoneauth1.session")
    del sys.modules["osprofiler"]
