"""The options that a service reads, as its package and all that it needs tell them themselves."""
import json
import re
import sys
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, entry_points, requires


def name_of(requirement):
    return re.sub(r"[-_.]+", "-", re.match(r"[\w.-]+", requirement)[0]).lower()


def needed(package, found):
    """With what it asks for on some condition: an image may have it."""
    if package not in found:
        found.add(package)
        with suppress(PackageNotFoundError):
            for requirement in requires(package) or []:
                needed(name_of(requirement), found)
    return found


packages = needed(sys.argv[1], set())


def listed():
    for entry in sorted(entry_points(group="oslo.config.opts"), key=lambda entry: entry.name):
        # Those of the clients are for their own tests.
        if ".tests." in entry.name or entry.name == "manilaclient.config" or name_of(entry.dist.name) not in packages:
            continue
        try:
            groups = entry.load()()
        except ModuleNotFoundError as missing:
            # Of a plugin whose library the service does not ask for: nobody can set it up, either.
            print(f"{entry.name} has no options: {missing}", file=sys.stderr)
            continue
        for group, options in groups:
            section = group if isinstance(group, str) else getattr(group, "name", None) or "DEFAULT"
            for option in options:
                yield section, option


def logins():
    """How a service may log in depends on `auth_type`: no list has the options of all ways."""
    from keystoneauth1 import loading

    for plugin in loading.get_available_plugin_loaders().values():
        for option in plugin.get_options():
            yield "keystone_authtoken", option._to_oslo_opt()


def made_of(section, option):
    """The places of the options that its default is made of: a bare name is looked for in its own section, then in DEFAULT."""
    default = option.default if isinstance(option.default, (list, tuple)) else [option.default]
    names = re.findall(r"(?<!\\)\$\{?([a-z_][a-z0-9_.]*)", " ".join(text for text in default if isinstance(text, str)))
    return [place for name in names for place in ([name.split(".", 1)] if "." in name else [[of, name] for of in {section, "DEFAULT"}])]


found = {}
for section, option in [*listed(), *logins()]:
    # A name of the past is read, too.
    past = [(old.group or section, (old.name or option.name).replace("-", "_")) for old in option.deprecated_opts]
    for place in [(section, option.dest), *past]:
        was_secret, was_manifold, was_made_of = found.get(place, (False, False, []))
        found[place] = (
            was_secret or option.secret,
            was_manifold or option.multi,
            was_made_of + [of for of in made_of(section, option) if of not in was_made_of],
        )
json.dump([[*place, *traits] for place, traits in sorted(found.items())], sys.stdout)
