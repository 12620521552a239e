"""Helpers for the Jobs that compare a service's database with the real objects.

$AUDIT is a JSON object. Its key `config` is the path of the service's configuration file.
"""

import json
import os
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

import sqlalchemy
from oslo_config import cfg

from pods.result import report_success

# A difference counts only if it is still present after this time. Others come from requests that are in progress.
CONFIRMATION_SECONDS = 10
CEPH_TIMEOUTS = dict.fromkeys(("rados_mon_op_timeout", "rados_osd_op_timeout"), "30")

settings = json.loads(os.environ["AUDIT"])


class Difference(NamedTuple):
    type: str
    id: str
    difference: str
    detail: str
    remedy: str
    # False if the difference only wastes space.
    dangerous: bool = True


def connect_to_database() -> Any:
    """Returns a context manager for one transaction."""
    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.StrOpt("connection"), "database")
    conf(["--config-file", settings["config"]])
    return sqlalchemy.create_engine(conf.database.connection, poolclass=sqlalchemy.NullPool).begin()


def query(statement: str) -> list[Any]:
    with connect_to_database() as connection:
        return list(connection.execute(sqlalchemy.text(statement)))


def list_rbd_images(
    user: str, pool: str, describe: Callable[[Any], Any] = lambda image: image.size()
) -> dict[str, Any]:
    """Returns the description of each image in the pool, by name. It defaults to the size in bytes."""
    import rados
    import rbd

    images = {}
    with rados.Rados(rados_id=user, conffile=rados.Rados.DEFAULT_CONF_FILES, conf=CEPH_TIMEOUTS) as cluster:
        with cluster.open_ioctx(pool) as ioctx:
            for name in rbd.RBD().list(ioctx):
                try:
                    with rbd.Image(ioctx, name, read_only=True) as image:
                        images[name] = describe(image)
                except rbd.ImageNotFound:
                    continue
    return images


def report(
    find_differences: Callable[[], Iterable[Difference]],
    list_volumes: Callable[[list[Difference]], object] = lambda _: [],
) -> None:
    """Prints each difference as one line of JSON, and reports the counts.

    `list_volumes` returns the result's `volumes`. It gets all differences of the last pass, also unconfirmed ones.
    """
    try:
        differences = latest = sorted(find_differences())
        if differences:
            time.sleep(CONFIRMATION_SECONDS)
            earlier = {each[:3] for each in differences}
            latest = sorted(find_differences())
            differences = [each for each in latest if each[:3] in earlier]
    except Exception as error:
        # The status quotes the end of the log, so a traceback would hide the cause.
        sys.exit(f"{type(error).__name__}: {error}")
    for each in differences:
        print(json.dumps(each._asdict()))
    counts = Counter((each.difference, each.type, each.dangerous) for each in differences)
    fields = ("difference", "type", "dangerous")
    report_success(
        differences=[dict(zip(fields, key), count=count) for key, count in counts.items()], volumes=list_volumes(latest)
    )
