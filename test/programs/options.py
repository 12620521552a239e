"""Prints, as JSON, the oslo.config options that a service package and its dependencies declare."""

import json
import re
import sys
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, entry_points, requires
from unittest.mock import MagicMock


def normalize_name(requirement):
    return re.sub(r"[-_.]+", "-", re.match(r"[\w.-]+", requirement)[0]).lower()


def collect_dependencies(package, found):
    """Returns the package and its transitive dependencies. Includes optional ones, because an image might install them."""
    if package not in found:
        found.add(package)
        with suppress(PackageNotFoundError):
            for requirement in requires(package) or []:
                collect_dependencies(normalize_name(requirement), found)
    return found


packages = collect_dependencies(sys.argv[1], set())
if sys.argv[1] == "octavia":
    packages.add("ovn-octavia-provider")


def load_options(entry):
    """Calls an entry point. Cinder's imports all of its drivers, so missing driver libraries are replaced with mocks."""
    while True:
        try:
            return entry.load()()
        except ModuleNotFoundError as missing:
            if entry.name != "cinder" or missing.name in sys.modules:
                raise
            sys.modules[missing.name] = MagicMock(__path__=[], __spec__=None)


def list_declared_options():
    for entry in sorted(entry_points(group="oslo.config.opts"), key=lambda entry: entry.name):
        # Client libraries declare these options only for their own tests.
        if (
            ".tests." in entry.name
            or entry.name == "manilaclient.config"
            or normalize_name(entry.dist.name) not in packages
        ):
            continue
        try:
            groups = load_options(entry)
        except ModuleNotFoundError as missing:
            # The service does not depend on this plugin's library, so the plugin cannot be configured.
            print(f"skipping the options of {entry.name}: {missing}", file=sys.stderr)
            continue
        for group, options in groups:
            section = group if isinstance(group, str) else getattr(group, "name", None) or "DEFAULT"
            for option in options:
                yield section, option


def list_auth_options():
    """Yields the options of all keystoneauth plugins. They depend on `auth_type`, so no entry point lists them all."""
    from keystoneauth1 import loading

    for plugin in loading.get_available_plugin_loaders().values():
        for option in plugin.get_options():
            yield "keystone_authtoken", option._to_oslo_opt()


def find_references(section, option):
    """Returns the [section, name] pairs that the default value references. A bare name can be in the same section or DEFAULT."""
    default = option.default if isinstance(option.default, (list, tuple)) else [option.default]
    names = re.findall(r"(?<!\\)\$\{?([a-z_][a-z0-9_.]*)", " ".join(text for text in default if isinstance(text, str)))
    return [
        location
        for name in names
        for location in ([name.split(".", 1)] if "." in name else [[group, name] for group in {section, "DEFAULT"}])
    ]


found = {}
for section, option in [*list_declared_options(), *list_auth_options()]:
    # oslo.config also reads deprecated names.
    deprecated = [(old.group or section, (old.name or option.name).replace("-", "_")) for old in option.deprecated_opts]
    for location in [(section, option.dest), *deprecated]:
        was_secret, was_multi, known_references = found.get(location, (False, False, []))
        found[location] = (
            was_secret or option.secret,
            was_multi or option.multi,
            known_references + [ref for ref in find_references(section, option) if ref not in known_references],
        )
json.dump([[*location, *attributes] for location, attributes in sorted(found.items())], sys.stdout)
