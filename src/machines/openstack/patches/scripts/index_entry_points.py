"""Builds stevedore's index of entry points in one pass, instead of one pass for each group."""

import importlib.metadata
import sys
from typing import Any

from stevedore import _cache


def build_index() -> dict[str, Any]:
    groups: dict[str, dict[Any, None]] = {}
    everything: Any = importlib.metadata.entry_points()
    for each in everything:
        groups.setdefault(each.group, {})[each.name, each.value, each.group] = None
    unique = {group: list(entries) for group, entries in groups.items()}
    return {"groups": unique, "sys.executable": sys.executable, "sys.prefix": sys.prefix}


_cache._build_cacheable_data = build_index
