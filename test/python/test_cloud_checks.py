from types import SimpleNamespace

import pytest
from keystoneauth1.exceptions import HttpError

from pods.cloud_checks import describe_error, ensure_one, list_down

RESPONSE = SimpleNamespace(text='{"error": {"message": "Quota exceeded\\nTraceback"}}')


@pytest.mark.parametrize(
    ("error", "line"),
    [
        (HttpError(response=RESPONSE, url="/a?token=b", http_status=403), "/a returns HTTP 403: Quota exceeded"),
        (OSError("No answer: HTTPSConnectionPool(host='a'): Read timed out. (20)"), "No answer: Read timed out"),
        (ValueError("two\n  lines"), "two lines"),
        (TimeoutError(), "TimeoutError"),
    ],
)
def test_describes_an_error_in_one_line_without_the_query(error, line):
    assert describe_error(error) == line


@pytest.mark.parametrize(("found", "kept", "duplicates"), [([], "new", []), (["a", "b", "c"], "a", ["b", "c"])])
def test_keeps_exactly_one_object(found, kept, duplicates):
    deleted = []
    assert (ensure_one(found, lambda: "new", deleted.append), deleted) == (kept, duplicates)


def test_reports_a_binary_only_if_none_of_its_processes_is_up():
    services = [{"binary": binary, "state": state} for binary, state in [("a", "down"), ("a", "up"), ("b", "down")]]
    assert list_down(services, "abc") == ["b", "c"]
