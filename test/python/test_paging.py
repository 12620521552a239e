"""Uses models of the APIs with two entries per page. identity.test.ts uses the real Keystone."""

from urllib.parse import parse_qsl, urlsplit

import pytest

from pods.paging import IncompleteListError, list_all

IDS = "abcde"


def build_links(url):
    return [{"rel": "previous", "href": "/?marker=a"}, {"rel": "next", "href": url}]


def mark_truncated(url):
    return {"truncated": True, "links": {"next": url}}


def read(key, parameter, describe_page=lambda url: {}, **filters):
    """`parameter` is the one that the API honors. `describe_page` returns the other fields of a full page."""

    def get(path):
        assert path.startswith("/list?detail=true")
        query = dict(parse_qsl(urlsplit(path).query))
        assert query["owner"] == "a b"
        position = query.get(parameter)
        start = 0 if position is None else int(position) if parameter == "offset" else IDS.index(position) + 1
        ids = IDS[start : start + 2]
        following = f"offset={start + 2}" if parameter == "offset" else f"marker={ids[-1:]}"
        others = describe_page(f"https://public.invalid/list?{following}") if len(ids) == 2 else {}
        page = [{"id": each, "tags": [each]} for each in ids if query.get("tags", each) == each]
        return page if key is None else {key: page, **others}

    return "".join(each["id"] for each in list_all(get, "/list?detail=true", key, owner="a b", **filters))


APIS = {
    "Keystone with max_db_limit": ("projects", "marker"),
    "Keystone with list_limit": ("users", "marker", mark_truncated),
    "Nova, Neutron, Cinder and Octavia": ("ports", "marker", lambda url: {"ports_links": build_links(url)}),
    "Nova with server groups": ("server_groups", "offset"),
    "Glance": ("images", "marker", lambda url: {"next": url}),
    "Barbican": ("secrets", "offset", lambda url: {"next": url}),
    "Designate": ("zones", "marker", lambda url: {"links": {"next": url}}),
    "Heat": ("stacks", "marker", lambda url: {"links": build_links(url)}),
    "Swift": (None, "marker"),
}


@pytest.mark.parametrize("api", APIS)
def test_reads_all_pages(api):
    assert read(*APIS[api]) == IDS


def test_finds_a_tagged_project_after_pages_without_one():
    assert read("projects", "marker", tags="e") == "e"


def test_reads_a_complete_ldap_directory_once():
    assert read("groups", None) == "ab"


@pytest.mark.parametrize("key", ["endpoints", "groups"])
def test_fails_if_keystone_truncates_a_list_without_paging(key):
    with pytest.raises(IncompleteListError):
        read(key, None, mark_truncated)
