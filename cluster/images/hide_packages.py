#!/usr/bin/env python3
"""Usage: hide_packages.py OUT_DIR LAYER.tar...

Writes OUT_DIR/SECTION.tar for each section of python-packages.ini. That layer consists of whiteouts, which hide every
Python package of the given layers that the section does not include. All images can therefore share the large layers.
"""

import configparser
import csv
import os
import re
import sys
import tarfile
from collections.abc import Iterator
from pathlib import Path

VENV = "var/lib/kolla/venv"
SYSTEM = "usr/lib/python3/dist-packages"
# The environment markers that are false in Kolla's images: those for an older Python version or another platform.
FALSE_MARKER = re.compile(
    r"python_(full_)?version *(<|==) *.(2\.\d|3(\.(\d|1[012]))?)(\.[0*])?['\"]|== *.(win32|darwin)"
)

# Both are keyed by the name of a package in the virtual environment.
files: dict[str, list[str]] = {}
dependencies: dict[str, list[str]] = {}
system_entries: set[str] = set()


def normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name.strip()).lower()


def read_layer(layer: str) -> None:
    with tarfile.open(layer) as archive:
        for member in archive:
            path = member.name.removeprefix("./")
            if os.path.dirname(path) == SYSTEM:
                system_entries.add(os.path.basename(path))
            elif match := re.fullmatch(rf"({VENV}/.*/site-packages)/([^-/]+)-[^/]+-info/(RECORD|METADATA)", path):
                name, text = normalize(match[2]), archive.extractfile(member).read().decode()
                if match[3] == "RECORD":
                    files[name] = [os.path.normpath(f"{match[1]}/{row[0]}") for row in csv.reader(text.splitlines())]
                else:
                    dependencies[name] = re.findall(r"^Requires-Dist: (.*)", text, re.MULTILINE)


def resolve(requirements: list[str]) -> set[str]:
    """Returns the names of the installed packages that pip would select for requirements such as `keystone[ldap]`."""
    selected, pending = set(), list(requirements)
    while pending:
        name, extras = re.match(r"([-\w.]+) *(?:\[(.*?)\])?", pending.pop()).groups("")
        name = normalize(name)
        for extra in {"", *map(normalize, extras.split(","))}:
            if name not in files or (name, extra) in selected:
                continue
            selected.add((name, extra))
            for line in dependencies[name]:
                needed_by = re.findall(r"extra *== *.([-\w.]+)", line) or [""]
                if extra in map(normalize, needed_by) and not FALSE_MARKER.search(line):
                    pending.append(line)
    return {name for name, _ in selected}


def with_parents(paths: set[str]) -> set[str]:
    return paths | with_parents({os.path.dirname(path) for path in paths} - {""}) if paths else set()


def list_hidden_paths(requirements: list[str], modules: list[str]) -> Iterator[str]:
    yield from (f"{SYSTEM}/{entry}" for entry in system_entries if re.split(r"[-.]", entry)[0] not in modules)
    if not requirements and files:
        yield VENV
        return
    if any("openstack-2026.1" in layer for layer in sys.argv[2:]):
        # The builds need an old setuptools, but Kolla's images of this release have one without that module.
        yield from {path for path in with_parents({*files["setuptools"]}) if path.endswith("packages/pkg_resources")}
    selected = resolve(requirements)
    visible = with_parents({path for name in selected for path in files[name]})
    hidden = with_parents({path for name in files.keys() - selected for path in files[name]}) - visible
    yield from (path for path in hidden if os.path.dirname(path) in visible)


def write_whiteouts(out: str, paths: Iterator[str]) -> None:
    whiteouts = {"/.wh.".join(os.path.split(path)) for path in paths}
    with tarfile.open(out, "w") as archive:
        for path in sorted(with_parents(whiteouts)):
            member = tarfile.TarInfo(path)
            if path not in whiteouts:
                member.type, member.mode = tarfile.DIRTYPE, 0o755
            archive.addfile(member)


config = configparser.ConfigParser(interpolation=configparser.ExtendedInterpolation())
config.read(Path(__file__).with_name("python-packages.ini"))
for layer in sys.argv[2:]:
    read_layer(layer)
for section in config.sections():
    lists = (config[section].get(key, "").split() for key in ("venv", "system"))
    write_whiteouts(f"{sys.argv[1]}/{section}.tar", list_hidden_paths(*lists))
