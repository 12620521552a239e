"""Connects to the database of a service without importing the service, which would take seconds."""

from typing import Any

import sqlalchemy
from oslo_config import cfg


def read_option(config_file: str, section: str, name: str) -> Any:
    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.StrOpt(name), section)
    conf([], default_config_files=[config_file], default_config_dirs=[])
    return conf[section][name]


def connect(config_file: str, section: str = "database") -> Any:
    """Returns a connection that commits each statement."""
    url = read_option(config_file, section, "connection")
    return sqlalchemy.create_engine(url, isolation_level="AUTOCOMMIT", poolclass=sqlalchemy.NullPool).connect()
