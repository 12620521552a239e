"""Checks the applications, commands and files listed on stdin against the installed OpenStack release. Prints JSON."""

import ast
import json
import re
import sys
from importlib.metadata import entry_points, metadata
from importlib.util import find_spec
from pathlib import Path

from keystoneauth1.loading import get_auth_plugin_conf_options
from oslo_config import cfg

query = json.load(sys.stdin)
scripts = {entry.name for entry in entry_points(group="console_scripts")}


def find_source(module):
    top, *rest = module.split(".")
    spec = find_spec(top)
    base = Path(spec.submodule_search_locations[0], *rest) if spec else Path()
    return next((file for file in (Path(f"{base}.py"), base / "__init__.py") if file.is_file()), None)


def has_application(application):
    module, name = application.split(":")
    source = find_source(module)
    if source is None:
        return False
    nodes = list(ast.walk(ast.parse(source.read_text())))
    functions = {node.name for node in nodes if isinstance(node, ast.FunctionDef)}
    variables = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return name.removesuffix("()") in (functions if name.endswith("()") else variables)


def list_plugin_options(values):
    """Returns the options that keystoneauth1 registers at runtime for the plugin in `auth_type`."""
    return {option.dest for name in values.get("auth_type", []) for option in get_auth_plugin_conf_options(name)}


def parse_option_keys(text):
    path = Path(sys.prefix, "input.conf")
    path.write_text(text)
    sections = {}
    cfg.ConfigParser(str(path), sections).parse()
    return {(section, key) for section, values in sections.items() for key in set(values) - list_plugin_options(values)}


nova = find_source("nova.objects.service").read_text()
json.dump(
    {
        "missing": [application for application in query["applications"] if not has_application(application)]
        + [program for program in query["commands"] if program not in scripts]
        + [file for file in query["etc"] if not Path(sys.prefix, "etc", file).is_file()],
        "optionKeys": [[package, sorted(parse_option_keys(text))] for package, text in query["files"]],
        "python": re.search(r"[0-9.]+", metadata("nova")["Requires-Python"])[0],
        "oldestSupportedRelease": re.search(r"^OLDEST_SUPPORTED_SERVICE_VERSION = '(\w+)'", nova, re.M)[1],
    },
    sys.stdout,
)
