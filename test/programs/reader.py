"""Parses values with the libraries that OpenStack uses. Reads JSON queries from stdin and writes JSON results to stdout."""

import json
import os
import sys

from oslo_config import cfg
from sqlalchemy import create_engine, text
from sqlalchemy.engine import make_url
from sqlalchemy.pool import NullPool


def read_options(path, *options):
    """Reads options from a file. `[section, key]` returns one value, and `[section, key, "all"]` returns all values."""
    conf = cfg.ConfigOpts()
    for section, key, *multi in options:
        kind = cfg.MultiStrOpt if multi else cfg.StrOpt
        conf.register_opt(kind(key), group=None if section == "DEFAULT" else section)
    conf(args=[], default_config_files=[path])
    return [conf[key] if section == "DEFAULT" else conf[section][key] for section, key, *_ in options]


def query_current_user(url):
    try:
        with create_engine(url, poolclass=NullPool).connect() as connection:
            return connection.execute(text("SELECT CURRENT_USER(), DATABASE()")).one()._asdict()
    except Exception as error:
        return str(getattr(error, "orig", error))


def try_read_options(path, options):
    try:
        return read_options(path, *options)
    except Exception as error:
        return str(error)


def check_login(path):
    """Connects to the database as a service does, first with the configured password and then with a wrong password."""
    url = make_url(read_options(path, ["database", "connection"])[0])
    return {
        "validPassword": query_current_user(url),
        "invalidPassword": query_current_user(url.set(password=f"{url.password}x")),
    }


def parse_url(text):
    from oslo_messaging import TransportURL  # Imported lazily, because the import takes half a second.

    def parse_transport_url():
        parsed = TransportURL.parse(cfg.ConfigOpts(), text)
        host = parsed.hosts[0]
        return [host.username, host.password, host.hostname, host.port, parsed.virtual_host]

    database_url = make_url(text)
    return {
        "sqlalchemy": [
            database_url.username,
            database_url.password,
            database_url.host,
            database_url.port,
            database_url.database,
        ],
        "messaging": parse_transport_url(),
    }


handlers = {
    "option": try_read_options,
    "login": check_login,
    "url": parse_url,
    "json": json.loads,
    "environment": os.environ.get,
}
handler = handlers[sys.argv[1]]
json.dump([handler(*args) for args in json.load(sys.stdin.buffer)], sys.stdout)
