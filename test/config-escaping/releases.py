"""What the packages of a release have and say, for the questions on stdin."""
import ast
import json
import re
import sys
from importlib.metadata import entry_points, metadata
from importlib.util import find_spec
from pathlib import Path

from oslo_config import cfg

asked = json.load(sys.stdin)
scripts = {entry.name for entry in entry_points(group="console_scripts")}


def source_of(module):
    top, *rest = module.split(".")
    found = find_spec(top)
    place = Path(found.submodule_search_locations[0], *rest) if found else Path()
    return next((file for file in (Path(f"{place}.py"), place / "__init__.py") if file.is_file()), None)


def is_there(application):
    module, name = application.split(":")
    source = source_of(module)
    if source is None:
        return False
    nodes = list(ast.walk(ast.parse(source.read_text())))
    made = {node.name for node in nodes if isinstance(node, ast.FunctionDef)}
    set_ = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return name.removesuffix("()") in (made if name.endswith("()") else set_)


def written(text):
    path = Path(sys.prefix, "asked.conf")
    path.write_text(text)
    sections = {}
    cfg.ConfigParser(str(path), sections).parse()
    return {(section, key) for section, values in sections.items() for key in values}


nova = source_of("nova.objects.service").read_text()
json.dump(
    {
        "missing": [application for application in asked["applications"] if not is_there(application)]
        + [program for program in asked["programs"] if program not in scripts]
        + [file for file in asked["etc"] if not Path(sys.prefix, "etc", file).is_file()],
        "written": [[package, sorted(written(text))] for package, text in asked["files"]],
        "python": re.search(r"[0-9.]+", metadata("nova")["Requires-Python"])[0],
        "oldest": re.search(r"^OLDEST_SUPPORTED_SERVICE_VERSION = '(\w+)'", nova, re.M)[1],
    },
    sys.stdout,
)
