import os
import runpy
import sys
from unittest.mock import Mock

import pytest


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs the launcher with a fake Nova, and returns that fake."""
    monkeypatch.setattr(os, "environ", {"HEARTBEAT_FILE": str(tmp_path / "heartbeat"), "COMPUTE_PATCHES": "[]"})
    monkeypatch.setattr(sys, "argv", ["run_compute.py", "nova-compute"])
    monkeypatch.setitem(sys.modules, "nova.cmd.compute", compute := Mock())

    def run_with(**env):
        os.environ.update(env)
        with pytest.raises(SystemExit):
            runpy.run_module("run_compute")
        return compute

    return run_with


@pytest.mark.parametrize(("disabled", "is_ready"), [("", False), ("nova-heartbeat", True)])
def test_discards_an_earlier_heartbeat_unless_the_patch_is_disabled(run, tmp_path, disabled, is_ready):
    (tmp_path / "heartbeat").touch()
    run(DISABLED_PATCHES=disabled)
    assert (tmp_path / "heartbeat").exists() is is_ready
