"""Rejects encrypted volumes for the backends on claims. They would otherwise end in the status `error` without a cause."""

from typing import Any

from cinder import exception
from cinder.volume import volume_types
from cinder.volume.flows.api import create_volume


def apply(encrypting: str, others: str) -> None:
    """Both arguments are comma-separated names of backends."""
    get_key = create_volume.ExtractVolumeRequestTask._get_encryption_key_id

    def get_encryption_key_id(
        self: Any, key_manager: Any, context: Any, type_id: str, *args: Any, **kwargs: Any
    ) -> Any:
        if volume_types.is_encrypted(context, type_id):
            backend = volume_types.get_volume_type_extra_specs(type_id).get("volume_backend_name")
            if not encrypting or backend in others.split(","):
                raise exception.InvalidInput(
                    reason="The volume type is encrypted, but a backend on a PersistentVolumeClaim cannot encrypt volumes."
                )
        return get_key(self, key_manager, context, type_id, *args, **kwargs)

    create_volume.ExtractVolumeRequestTask._get_encryption_key_id = get_encryption_key_id
