"""Compares Glance's images with its stores.

`settings["rbd"]` has the Ceph user and the pool, and `settings["directory"]` is the file store. Each is optional.
$S3_BUCKET is set if Glance has an S3 store.
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path

from pods.audit import Difference, list_rbd_images, query, report, settings
from s3_client import connect_to_s3

LOCATIONS = """SELECT i.id, l.value FROM images i JOIN image_locations l ON l.image_id = i.id
  WHERE i.deleted = 0 AND l.deleted = 0 AND i.status IN ('active', 'deactivated')"""


def find_differences() -> Iterator[Difference]:
    # Maps the part of a location URL that precedes the image's name to the names in that store.
    stores = {}
    if rbd_store := settings.get("rbd"):
        stores[rbd_store["pool"]] = {*list_rbd_images(rbd_store["user"], rbd_store["pool"])}
    if directory := settings.get("directory"):
        stores[directory] = {file.name for file in Path(directory).glob("*")}
    if bucket := os.environ.get("S3_BUCKET"):
        pages = connect_to_s3().get_paginator("list_objects").paginate(Bucket=bucket)
        stores[bucket] = {each["Key"] for page in pages for each in page.get("Contents", [])}
    referenced = {row.id for row in query("SELECT id FROM images WHERE deleted = 0")}
    for uuid, url in query(LOCATIONS):
        # Up to 2026.1, an S3 URL contains the key, which can have slashes.
        store, _, name = re.sub("^file://|^(rbd|s3[+a-z]*)://(.*@)?[^/]+/|/snap$", "", url).rpartition("/")
        referenced.add(name)
        if store in stores and name not in stores[store]:
            remedy = f"Its data is lost. Run `openstack image delete {uuid}`, and upload it again."
            yield Difference("image", uuid, "missing", f"{store}/{name} does not exist.", remedy)
    for store, names in stores.items():
        for name in filter(re.compile("[-0-9a-f]{36}").fullmatch, names - referenced):
            remedy = "Export it and upload it as a new image if you need it. Then delete it from the store."
            yield Difference("image", name, "orphaned", f"{store}/{name} is not recorded.", remedy, dangerous=False)


report(find_differences)
