"""WSGI application that responds with 204 while the database is reachable, and with 503 otherwise.

The header `Database-Read-Only` reveals a read-only server to the monitor. The API stays ready, because reads still work.

uWSGI loads it after the service's application, in the same interpreter. $READINESS_SETTINGS is
{conf, section, connectTimeoutSeconds, dataCheck}, and $PRELOADED_MODULES is `preload`. See `ReadinessOptions`.
"""

import contextlib
import gc
import json
import os
import sys
from typing import Any, Optional

import sqlalchemy
from oslo_config import cfg

from pods.load_patch import import_file, load_modules

try:
    import uwsgi
except ImportError:
    service_module = ""
else:
    service_module = uwsgi.opt["module"].decode().split(":")[0]
    # uWSGI would otherwise keep running and route all requests to this application.
    if service_module not in sys.modules:
        raise ImportError("The WSGI application failed to load. See the previous error.")

settings = json.loads(os.environ["READINESS_SETTINGS"])
if service_module:
    load_modules(os.environ["PRELOADED_MODULES"])
    if uwsgi.worker_id() == 0:
        # The master process forks the workers next. Their garbage collectors would otherwise copy every shared page.
        gc.freeze()

conf = cfg.ConfigOpts()
conf.register_opt(cfg.StrOpt("connection", secret=True), settings["section"])
conf([], default_config_files=[settings["conf"]], default_config_dirs=[])
url = conf[settings["section"]].connection
timeouts = {"connect_timeout": settings["connectTimeoutSeconds"], "read_timeout": 3, "write_timeout": 3}
engine = sqlalchemy.create_engine(url, poolclass=sqlalchemy.pool.NullPool, connect_args=timeouts)
last_error: Optional[str] = None
is_read_only = False
data_check = import_file(settings["dataCheck"]) if "dataCheck" in settings else None


def exit_with(message: str) -> None:
    """Exits, because Kubernetes reports the message of an exited container, but not the body of a failed probe."""
    print(message, file=sys.stderr, flush=True)
    with contextlib.suppress(OSError), open("/dev/termination-log", "r+", encoding="utf-8") as log:
        log.write(message)
    # When a worker exits with this code, uWSGI treats the application as not loadable and stops.
    os._exit(22)


def find_database_error() -> Optional[str]:
    global is_read_only
    try:
        with engine.connect() as connection:
            # Since MariaDB 12, the value is a name instead of a number.
            is_read_only = connection.execute(sqlalchemy.text("SELECT @@read_only")).scalar() not in (0, "OFF")
            if data_check and (message := data_check.find_data_error(connection, conf)):
                exit_with(message)
    except Exception as error:
        return str(getattr(error, "orig", None) or type(error).__name__)
    return None


if data_check:
    find_database_error()


def application(environ: Any, start_response: Any) -> list[bytes]:
    global last_error
    error = find_database_error()
    if (error is None) != (last_error is None):
        message = "The database is reachable again" if error is None else f"The database is unreachable: {error}"
        print(message, file=sys.stderr)
    last_error = error
    if error is None:
        start_response("204 No Content", [("Database-Read-Only", "true")] if is_read_only else [])
        return []
    start_response("503 Service Unavailable", [("Content-Type", "text/plain")])
    return [b"The database is unreachable"]
