import json

import pytest

from pods.result import MAX_BYTES, exit_with_problem, report_success


@pytest.fixture(name="log")
def create_log(tmp_path, monkeypatch):
    monkeypatch.setenv("TERMINATION_LOG", str(tmp_path / "log"))
    return tmp_path / "log"


@pytest.mark.parametrize("character", ["a", '"', "\x01", "\U0001f600"])
def test_a_long_message_is_shortened_and_stays_valid_json(log, character):
    with pytest.raises(SystemExit, match="1"):
        exit_with_problem("rejected", "badOption", character * 5000, index=2)
    result = json.loads(log.read_bytes())
    assert log.stat().st_size <= MAX_BYTES
    assert result.pop("message").startswith(character * 400)
    assert result == {"outcome": "rejected", "code": "badOption", "params": {"index": 2}}


def test_a_result_that_kubernetes_would_truncate_fails_the_program(log):
    with pytest.raises(SystemExit, match="larger"):
        report_success(hosts=["a"] * MAX_BYTES)
    assert not log.exists()
