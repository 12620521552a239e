"""The checks of Glance. The image has no data, so it does not appear in the store or in an audit."""

import time

from pods.cloud_checks import Context, ensure_one, monitored


@monitored("glance", "read")
def read_images(context: Context) -> None:
    context.member.get("image", "/v2/images?limit=1")


@monitored("glance", "write", every=2)
def update_image(context: Context) -> None:
    member = context.member
    # A hidden image is not in the default list of an administrator.
    image = ensure_one(
        member.list_all("image", "/v2/images", "images", name=context.name, os_hidden="true", visibility="private"),
        lambda: member.call(
            "image", "POST", "/v2/images", json={"name": context.name, "os_hidden": True, "visibility": "private"}
        ).json(),
        lambda image: member.call("image", "DELETE", f"/v2/images/{image['id']}"),
    )
    patch = [{"op": "add", "path": "/checked_at", "value": str(int(time.time()))}]
    headers = {"Content-Type": "application/openstack-images-v2.1-json-patch"}
    member.call("image", "PATCH", f"/v2/images/{image['id']}", json=patch, headers=headers)
