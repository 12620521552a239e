"""Checks extraConfig entries against the oslo.config option definitions of an OpenStack service.

Usage: check_config.py SERVICE FILE DIGEST BACKEND_SECTIONS

FILE is a JSON object with the keys `digest` and `entries`. An entry has `values`, or names a `file` in the same
directory that has its value. If a value is invalid, the program rejects the entries. Otherwise its result lists the
unknown options, if there are any. The output never contains a value, because a value could be secret.

BACKEND_SECTIONS is a JSON object that maps patterns of section names to the section that defines their options.
"""

import difflib
import json
import logging
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from fnmatch import fnmatchcase
from importlib.metadata import distributions
from pathlib import Path
from typing import Any, Optional
from unittest.mock import MagicMock

from keystoneauth1 import loading
from oslo_config import types

from pods.result import exit_with_problem, report_success

MAX_REPORTED = 4
LIBRARIES = ("oslo", "keystonemiddleware", "castellan", "osprofiler", "os_brick", "os_vif")
LOG_LEVELS = ("TRACE", "DEBUG", "INFO", "WARNING", "ERROR", "CRITICAL")

# The definitions of each option, by section and name. Several drivers can define the same name.
Definitions = dict[tuple[str, str], list[Any]]


def normalize_section(section: str) -> str:
    return section if section == "DEFAULT" else section.lower()


def load_groups(entry_point: Any) -> list[Any]:
    """Calls an entry point. Cinder's imports every driver, so the missing libraries of drivers are replaced."""
    while True:
        try:
            return list(entry_point.load()())
        except ModuleNotFoundError as missing:
            if entry_point.name != "cinder" or missing.name is None or missing.name in sys.modules:
                raise
            sys.modules[missing.name] = MagicMock(__path__=[], __spec__=None)


def list_options(service: str) -> Iterator[tuple[str, Any]]:
    for package in distributions():
        name = (package.metadata["Name"] or "").lower().replace("-", "_")
        if not name.startswith((service, *LIBRARIES)) and service not in name.split("_"):
            continue
        for entry_point in package.entry_points:
            if entry_point.group != "oslo.config.opts":
                continue
            try:
                for group, options in load_groups(entry_point):
                    yield from ((getattr(group, "name", group) or "DEFAULT", option) for option in options)
            except Exception as error:
                # The service can run without an optional plugin. The plugin's options count as unknown.
                print(f"Skipping the options of {entry_point.name}: {error!r}", file=sys.stderr)


def load_definitions(service: str) -> Definitions:
    definitions: Definitions = defaultdict(list)
    for section, option in list_options(service):
        former = [(old.group or section, old.name or option.dest) for old in option.deprecated_opts]
        for group, name in [(section, option.dest), *former]:
            definitions[normalize_section(group), name.replace("-", "_")].append(option)
    # Services register the options of their API clients at run time, and do not always list them.
    for section in [section for section, name in definitions if name == "auth_type"]:
        for option in loading.get_session_conf_options():
            definitions.setdefault((section, option.dest), [option])
    return definitions


def resolve_section(section: str, backend_sections: dict[str, str]) -> str:
    """Returns the section that defines the options of `section`. They differ for a storage backend."""
    section = normalize_section(section)
    return next((defining for name, defining in backend_sections.items() if fnmatchcase(section, name)), section)


def describe_type(kind: Any) -> str:
    if getattr(kind, "choices", None):
        return "one of " + ", ".join(str(choice) for choice in kind.choices if choice not in (None, ""))
    if isinstance(kind, types.List):
        return f"a list in which each item is {describe_type(kind.item_type)}"
    if isinstance(kind, types.Boolean):
        return "true or false"
    bounds = [("at least", getattr(kind, "min", None)), ("at most", getattr(kind, "max", None))]
    limits = "".join(f", {text} {bound}" for text, bound in bounds if bound is not None)
    return f"a valid {getattr(kind, 'type_name', 'value')}{limits}"


def is_log_level(level: str) -> bool:
    return level in LOG_LEVELS or level.strip().isdigit() or isinstance(logging.getLevelName(level), int)


def find_expected(option: Any, value: str) -> Optional[str]:
    """Returns a description of the valid values, or None if the value is valid."""
    try:
        parsed = option.type(value)
    except Exception:
        # The message of the exception would quote the value.
        return describe_type(option.type)
    # oslo.log accepts any list here, and then fails when it sets up the loggers.
    if option.dest == "default_log_levels" and not all(is_log_level(pair.partition("=")[2]) for pair in parsed):
        return f"a list of logger=LEVEL pairs, where LEVEL is one of {', '.join(LOG_LEVELS)}"
    return None


def suggest(section: str, key: str, definitions: Definitions) -> Optional[tuple[str, str]]:
    """Returns the option with the closest name. Among options of the same name, the closest section wins."""
    names = difflib.get_close_matches(key, {name for _, name in definitions}, n=1, cutoff=0.75)
    sections = [group for group, name in definitions if name in names]
    return (difflib.get_close_matches(section, sections, n=1, cutoff=0)[0], names[0]) if names else None


def main(service: str, path: str, digest: str, backend_sections: str) -> None:
    # The kubelet updates the files of a Secret by linking to a new directory, so resolve the link only once.
    source = Path(path).resolve()
    request = json.loads(source.read_text("utf-8"))
    if request["digest"] != digest:
        sys.exit("extraConfig has changed since this Job was created")
    for entry in request["entries"]:
        if "file" in entry:
            entry["values"] = [source.with_name(entry["file"]).read_text("utf-8")]
    del sys.argv[1:]  # Some modules parse the command line when they are imported.
    definitions = load_definitions(service)
    problems, unknown = [], []
    for index, entry in enumerate(request["entries"]):
        section, key = resolve_section(entry["section"], json.loads(backend_sections)), entry["key"]
        label = f"option '{key}' in section [{entry['section']}]"
        options = None if entry.get("lacksBackend") else definitions.get((section, key))
        if not options:
            closest = "/".join(suggest(section, key, definitions) or ())
            print(f"{label} is unknown" + (f". The closest option is {closest}" if closest else ""))
            is_reportable = re.fullmatch(r"(DEFAULT|[-a-z0-9_.:]{1,64})/[a-z0-9_]{1,64}", closest)
            suggestion = {"closest": dict(zip(("section", "key"), closest.split("/")))} if is_reportable else {}
            unknown.append({"index": index, **suggestion})
            continue
        for value in entry["values"]:
            expected = [find_expected(option, value) for option in options]
            if all(expected):
                problems.append(f"{label} must be {expected[0]}")
                break
    print("\n".join(problems) or f"Checked {len(request['entries'])} options")
    if problems:
        omitted = len(problems) - MAX_REPORTED
        more = f"; and {omitted} more in the log of the Job" if omitted > 0 else ""
        # A status quotes at most 800 characters of a termination message.
        exit_with_problem("rejected", "badOption", "; ".join(problems[:MAX_REPORTED])[:700] + more)
    if unknown:
        report_success(total=len(unknown), unknown=unknown[:MAX_REPORTED])


if __name__ == "__main__":
    main(*sys.argv[1:])
