import importlib
import json
import os
import sys

import pytest

from pods.load_patch import load_modules

PATCH = {
    "name": "example",
    "source": "/opt/operator/example_patch.py",
    "targets": ["example_service:greet(name)"],
    "onFailure": "skip",
}


@pytest.fixture(autouse=True)
def example(tmp_path, monkeypatch):
    (tmp_path / "example_service.py").write_text("def greet(name): return name")
    (tmp_path / "example_patch.py").write_text(
        "import example_service\ndef apply(word): example_service.greet = lambda name: word + name\napply('patched ')"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "meta_path", sys.meta_path.copy())
    monkeypatch.setattr(os, "environ", {})
    yield
    for name in ("example_service", "example_patch"):
        sys.modules.pop(name, None)


def greet():
    return importlib.import_module("example_service").greet("you")


@pytest.mark.parametrize(
    ("settings", "disabled", "result", "greeting"),
    [
        ({}, "other", "applied", "patched you"),
        ({"args": ["hello "]}, "", "applied", "hello you"),
        ({}, "other,example", "disabled", "you"),
        ({"offSwitch": "other"}, "example", "applied", "patched you"),
        ({"neededIf": "has_target('example_service:bug')"}, "", "not needed", "you"),
        ({"targets": ["example_service:greet(name, title)"]}, "", "skipped", "you"),
    ],
)
def test_logs_what_it_has_done_with_a_patch(settings, disabled, result, greeting, capsys):
    os.environ["DISABLED_PATCHES"] = disabled
    load_modules(json.dumps([PATCH | settings]))
    assert capsys.readouterr().err.startswith(f"Runtime patch example: {result}")
    assert greet() == greeting


def test_delays_a_patch_until_the_service_imports_its_target():
    load_modules(json.dumps([PATCH | {"onImport": "example_service"}]))
    assert "example_service" not in sys.modules
    assert greet() == "patched you"


def test_logs_a_site_patch_only_in_the_first_interpreter(capsys):
    for _ in range(2):
        load_modules(json.dumps([PATCH]), log_once=True)
    assert capsys.readouterr().err == "Runtime patch example: applied\n"


def test_imports_a_module_that_is_not_a_patch_without_logging(capsys):
    load_modules(json.dumps([{"source": PATCH["source"]}]))
    assert (greet(), capsys.readouterr().err) == ("patched you", "")
