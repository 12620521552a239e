"""Keeps the data of a deleted image if it is outside the configured pool or bucket.

Source: `Store.delete` in `glance_store/_drivers/rbd.py` and `s3.py`, which take the pool or the bucket from the URL.
Glance logs `StoreDeleteNotSupported`, and still deletes the image record.
"""

from typing import Any

from glance_store import exceptions
from glance_store._drivers import rbd, s3


def limit_deletion(delete: Any, attribute: str) -> Any:
    def delete_if_own(self: Any, location: Any, *args: Any, **kwargs: Any) -> Any:
        name = getattr(location.store_location, attribute)
        if name and name != getattr(self, attribute):
            raise exceptions.StoreDeleteNotSupported(f"Keeping the image data in the foreign {attribute} {name}")
        return delete(self, location, *args, **kwargs)

    return delete_if_own


rbd.Store.delete = limit_deletion(rbd.Store.delete, "pool")
s3.Store.delete = limit_deletion(s3.Store.delete, "bucket")
