"""Reads complete collections from the OpenStack APIs. Only the generators of openstacksdk may replace `list_all`.

Manila, Heat and Placement return a whole list, unless the request has a limit.
"""

from collections.abc import Callable
from typing import Any, Optional
from urllib.parse import parse_qsl, urlencode, urlsplit

from keystoneauth1.exceptions import ClientException

# Keystone pages only these collections. It cuts them at `max_db_limit` without a link to the next page.
KEYSTONE_PAGED = ("domains", "groups", "projects", "users")


class IncompleteListError(ClientException):
    """The API has omitted entries, and cannot return them."""


def list_all(get: Callable[[str], Any], path: str, key: Optional[str], **filters: Any) -> list[Any]:
    """Returns the entries of all pages, or raises IncompleteListError.

    `get` requests a path with a query, and returns the parsed body. `key` names the list in that body, and is None for
    Swift, whose body is the list. Pass a `name` or `tags` filter in `filters` instead of in `path`.
    """
    if key == "projects" and "tags" in filters:
        # Keystone applies this filter to one page at a time, so an empty page would not be the last one.
        tags = set(filters.pop("tags").split(","))
        return [project for project in list_all(get, path, key, **filters) if tags <= set(project["tags"])]
    entries: list[Any] = []
    position: dict[str, str] = {}
    previous_ids = None
    while True:
        query = urlencode({**filters, **position})
        body = get(path + (("&" if "?" in path else "?") + query if query else ""))
        page, linked = (body, {}) if key is None else (body[key], find_linked_position(body, key))
        ids = [entry.get("id") or entry.get("name") for entry in page]
        is_repeated = ids == previous_ids and any(ids)
        is_cut = key is not None and body.get("truncated") and not (linked and key in KEYSTONE_PAGED)
        if is_cut or (linked and (is_repeated or linked == position)):
            raise IncompleteListError(
                f"The API returns only a part of {path.partition('?')[0]}, and cannot page through it. "
                "Remove the option that limits the list, such as list_limit, from spec.extraConfig"
            )
        if is_repeated:  # Keystone's LDAP driver ignores the marker.
            return entries
        entries += page
        # A name is unique in its Keystone domain.
        may_be_cut = key in (None, "servers") or (key in KEYSTONE_PAGED and "name" not in filters)
        if linked:
            position = linked
        elif key == "server_groups" and page:  # Nova cuts this list without a link, and ignores a marker.
            position = {"offset": str(len(entries))}
        elif may_be_cut and page:
            position = {"marker": ids[-1]}
        else:
            return entries
        previous_ids = ids


def find_linked_position(body: Any, key: str) -> dict[str, str]:
    """Returns the marker or offset of the next page. The rest of a link is unusable, because it can be a public URL."""
    # Nova, Neutron, Cinder, Octavia and Heat have a list of links. Keystone and Designate have an object.
    links = body.get(f"{key}_links") or body.get("links") or {}
    if isinstance(links, list):
        links = {link["rel"]: link["href"] for link in links}
    # Glance and Barbican have the link in the body.
    url = links.get("next") or body.get("next") or ""
    return {name: value for name, value in parse_qsl(urlsplit(url).query) if name in ("marker", "offset")}
