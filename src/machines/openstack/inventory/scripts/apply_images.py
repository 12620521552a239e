"""Applies the images of an inventory.

A file is uploaded only after its checksum has matched. The new image is private and has the property INCOMPLETE until
Glance has stored all of its data. Such an image is the only kind that this script deletes.
"""

import contextlib
import hashlib
import json
import os
import tempfile
from collections.abc import Iterator
from typing import IO, Any
from urllib.parse import urlsplit

import requests

from entries import (
    OWNER,
    RejectedError,
    call,
    check_fixed,
    check_owner,
    connect,
    entry,
    finish,
    keystone,
    list_changes,
    list_objects,
    request,
    select_one,
)

MARKER, CHECKSUM, INCOMPLETE = "inventory", "inventory_checksum", "inventory_upload_incomplete"
# Glance does not distinguish properties from these attributes in a request.
ATTRIBUTES = {"id", "name", "owner", "visibility", "status", "locations", "disk_format", "container_format"}
CHUNK_BYTES = 1 << 20

cloud = connect()


def describe_cause(error: BaseException) -> str:
    """Returns the innermost error. The outer ones quote the URL, whose query can contain a token."""
    while cause := error.__cause__ or error.__context__:
        error = cause
    return type(error).__name__ if isinstance(error, requests.RequestException) else str(error)


def download(url: str) -> Iterator[bytes]:
    """Yields the file. The request has no token, and trusts the CAs of the site instead of the CA of the APIs."""
    host, headers = urlsplit(url).netloc, {"Accept-Encoding": "identity"}
    ca_file = os.environ.get("SSL_CERT_FILE", requests.certs.where())
    try:
        with requests.get(url, headers=headers, stream=True, timeout=(10, 60), verify=ca_file) as reply:
            if reply.status_code != 200:
                raise RuntimeError(f"the download from {host} returned HTTP {reply.status_code}. Check sourceURL")
            yield from reply.iter_content(CHUNK_BYTES)
    except requests.RequestException as error:
        advice = "Check sourceURL and the egress policy"
        raise RuntimeError(f"the download from {host} failed ({describe_cause(error)}). {advice}") from None


def save(chunks: Iterator[bytes], file: IO[bytes]) -> Iterator[bytes]:
    for chunk in chunks:
        # Kubernetes would evict the Pod, and no later image would be applied.
        if file.tell() + len(chunk) > request["maxBytes"]:
            raise RejectedError("the file is larger than scratchSize. Increase that field")
        file.write(chunk)
        yield chunk


def compute_checksum(chunks: Iterator[bytes], declared: str) -> str:
    """Returns the checksum with the same algorithm as `declared`."""
    digest = hashlib.new(declared.partition(":")[0])
    for chunk in chunks:
        digest.update(chunk)
    return f"{digest.name}:{digest.hexdigest()}"


def update(image: Any, fields: dict[str, str], *removed: str) -> None:
    changes = list_changes(image, fields)
    patch = [
        {"op": "add", "path": "/" + key.replace("~", "~0").replace("/", "~1"), "value": changes[key]} for key in changes
    ]
    patch += [{"op": "remove", "path": "/" + key} for key in removed]
    if patch:
        headers = {"Content-Type": "application/openstack-images-v2.1-json-patch"}
        call(cloud.image, "PATCH", "/images/" + image["id"], data=json.dumps(patch), headers=headers)
        print("Updated image", image["name"], sorted(changes))


def create(desired: Any, fields: dict[str, str]) -> None:
    # The kubelet does not count a file without a name, and would evict other Pods from a full node.
    with tempfile.NamedTemporaryFile() as file:
        checksum = compute_checksum(save(download(desired["sourceURL"]), file), desired["checksum"])
        if checksum != desired["checksum"]:
            raise RejectedError(f"the downloaded file has the checksum {checksum}. Correct checksum or sourceURL")
        size = file.tell()
        file.seek(0)
        formats = {"disk_format": desired["diskFormat"], "container_format": "bare"}
        body = {**fields, **formats, "name": desired["name"], "visibility": "private", INCOMPLETE: "true"}
        path = "/images/" + call(cloud.image, "POST", "/images", body)["id"]
        try:
            headers = {"Content-Type": "application/octet-stream"}
            call(cloud.image, "PUT", path + "/file", data=file, headers=headers, connect_retries=0, timeout=900)
            image = call(cloud.image, "GET", path)
            if (image["status"], image["size"]) != ("active", size):
                raise RuntimeError(f"Glance stored {image['size']} of {size} bytes")
        except BaseException:
            # If this fails too, the next run deletes the image.
            with contextlib.suppress(Exception):
                call(cloud.image, "DELETE", path)
            raise
    print("Created image", desired["name"])
    update(image, fields, INCOMPLETE)


def find(name: str) -> Any:
    """Returns the image of the admin project with this name, or None. Deletes the remains of an interrupted upload."""
    found = []
    # Without `eq:`, Glance would take the text before a colon in the name for an operator.
    filters = {"name": "eq:" + name, "owner": keystone.session.get_project_id(), "visibility": "all"}
    for is_hidden in ("false", "true"):
        for image in list_objects(cloud.image, "/images", "images", **filters, os_hidden=is_hidden):
            if image.get(MARKER) == OWNER and INCOMPLETE in image:
                call(cloud.image, "DELETE", "/images/" + image["id"])
                print("Deleted the incomplete image", name)
            else:
                found.append(image)
    return select_one(found, MARKER)


def check_data(image: Any) -> None:
    """A restore can bring back the record of an image without its file. Glance then responds with HTTP 204."""
    with cloud.image.get(f"/images/{image['id']}/file", stream=True) as reply:
        reply.raise_for_status()
        if reply.status_code == 204:
            advice = "Restore its file, or delete the image so that the next run uploads it again"
            raise RejectedError(f"the store of Glance has no data for the image {image['id']}. {advice}")


def read_checksum(image: Any, declared: str) -> str:
    """Reads the data from Glance only if no checksum with the declared algorithm is known."""
    known = [f"{image['os_hash_algo']}:{image['os_hash_value']}"]
    if image.get(MARKER) == OWNER:
        known.append(image.get(CHECKSUM, ""))
    for checksum in known:
        if checksum.partition(":")[0] == declared.partition(":")[0]:
            return checksum
    with cloud.image.get(f"/images/{image['id']}/file", stream=True) as reply:
        reply.raise_for_status()
        return compute_checksum(reply.iter_content(CHUNK_BYTES), declared)


def apply_image(desired: Any) -> None:
    if reserved := sorted(desired["properties"].keys() & {*ATTRIBUTES, MARKER, CHECKSUM, INCOMPLETE}):
        raise RejectedError(f"properties must not contain {reserved[0]}")
    fields = {
        **desired["properties"],
        "visibility": desired["visibility"],
        MARKER: OWNER,
        CHECKSUM: desired["checksum"],
    }
    image = find(desired["name"])
    if image is None:
        create(desired, fields)
        return
    check_owner(image.get(MARKER), desired)
    # An administrator may have deactivated the image on purpose.
    if image["status"] not in ("active", "deactivated"):
        raise RejectedError(f"the image has the status {image['status']}. Delete it, or use a new name")
    check_fixed(image, {"disk_format": desired["diskFormat"]})
    # Glance logs an error for an aborted download, so a run that only repeats a successful one omits this check.
    if os.environ["IS_ROUTINE"] != "true":
        check_data(image)
    if read_checksum(image, desired["checksum"]) != desired["checksum"]:
        raise RejectedError("cannot change the checksum of an existing image. Revert the change, or use a new name")
    update(image, fields)


for declared_image in request["images"]:
    with entry(f"images[{declared_image['name']}]"):
        apply_image(declared_image)
finish()
