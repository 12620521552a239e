"""Reads the backup formats that `archive.py` no longer writes. docs/reference/backup-format.md describes them.

Each has a fixture in test/programs/backup-formats. Version 0.2.0 needs no entry, because its backups are in the
current format, without an HMAC.
"""

from collections.abc import Callable
from typing import Any

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.ciphers.aead import AESGCM


class Format1:
    """The format of version 0.1.0. Nothing proves that its files belong together."""

    dump_file, key_file = "databases.sql.gz.enc", "keys.json.enc"
    chunk_bytes = 1 << 20

    def read_header(self, read: Callable[[int], bytes], private_key: Any) -> AESGCM:
        """The current format wraps its file key with an OAEP label, so its files never decrypt as this format."""
        unlabeled = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
        return AESGCM(private_key.decrypt(read((private_key.key_size + 7) // 8), unlabeled))

    def convert_manifest(self, manifest: Any) -> Any:
        return {**manifest, "writer": "unknown"}

    def convert_keys(self, keys: Any, digests: dict[str, Any]) -> Any:
        return {"secrets": keys, **digests}


OLD_FORMATS = {1: Format1()}
