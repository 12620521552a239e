import atexit
import json
import logging
import runpy
import time

import pytest


class Service:
    """A process that has loaded the patch, with a clock that the test sets."""

    def __init__(self, path, monkeypatch):
        self.path, self.now = path, 1000
        monkeypatch.setenv("TERMINATION_LOG", str(path))
        monkeypatch.setattr(atexit, "register", lambda handler: setattr(self, "exit", handler))
        for clock in ("time", "monotonic"):
            monkeypatch.setattr(time, clock, lambda: self.now)
        runpy.run_module("report_first_error")

    def log(self, logger, message, error=None, level=logging.ERROR):
        logging.getLogger(logger).log(level, message, exc_info=error)

    def read(self):
        text = self.path.read_text()
        return (json.loads(text)["code"], json.loads(text)["message"]) if text else None


@pytest.fixture
def service(tmp_path, monkeypatch):
    monkeypatch.setattr(logging.Logger, "handle", logging.Logger.handle)
    (tmp_path / "message").touch()
    return Service(tmp_path / "message", monkeypatch)


@pytest.mark.parametrize(
    "launcher", ["oslo_service.service", "oslo_service.backend._eventlet.service", "cotyledon._utils"]
)
def test_keeps_the_first_fatal_error(service, launcher):
    service.log("nova.compute", "unrelated", OSError())
    service.log(launcher, "Error starting thread.", ValueError("bad model"))
    service.now += 180
    service.log("nova", "Unhandled error", AttributeError(), logging.CRITICAL)
    service.exit()
    assert service.read() == ("fatalError", "Error starting thread.: ValueError: bad model")


def test_replaces_the_error_of_a_worker_that_failed_long_ago(service):
    service.log("cotyledon._utils", "Unhandled exception", OSError("a long text about an earlier problem"))
    service.now += 3600
    service.log("nova", "Unhandled error", KeyError(1), logging.CRITICAL)
    assert service.read() == ("fatalError", "Unhandled error: KeyError: 1")


def test_leaves_the_log_to_kubernetes_after_errors_that_the_service_survived(service):
    service.log("oslo_service.periodic_task", "Error during a task", OSError())
    service.log("keystonemiddleware.auth_token", "Unable to validate token", level=logging.CRITICAL)
    service.now += 60
    service.exit()
    assert service.read() is None


def test_reports_the_first_error_just_before_an_exit(service):
    service.log("neutron", "unrelated")
    service.now += 3600
    service.log("neutron", "The mechanism driver was not found")
    service.log("neutron", "Cannot stop")
    service.exit()
    assert service.read() == ("recentError", "The mechanism driver was not found")


def test_names_the_origin_of_an_exception_and_limits_the_length(service):
    error = RuntimeError("unavailable")
    error.__context__ = OSError("x" * 5000)
    service.log("nova", "Unhandled error", error, logging.CRITICAL)
    assert service.read()[1] == "Unhandled error: RuntimeError: unavailable (after OSError: ".ljust(600, "x")


@pytest.mark.parametrize("text", ['{"outcome":"rejected","code":"badOption"}', '{"outcome":"passed"}', "text"])
def test_keeps_the_result_of_a_program(service, text):
    service.path.write_text(text)
    service.log("nova", "Unhandled error", KeyError(), logging.CRITICAL)
    assert service.path.read_text() == text


def test_does_not_disturb_a_service_without_a_termination_log(service, caplog):
    service.path.unlink()
    service.log("nova", "Unhandled error", KeyError(), logging.CRITICAL)
    assert (caplog.messages, service.path.exists()) == (["Unhandled error"], False)
