"""Stores, verifies, prunes, lists and reads encrypted backups. docs/reference/backup-format.md describes the format.

Usage: archive.py upload|verify|prune|delete|list|check|download

$BACKUP is the JSON description of the backup. $STORAGE is the JSON form of `spec.storage.s3`, or `{"path": ...}`.
$SECRETS has the directories `encryption` and `s3`. $WORK holds the plain dump. `verify` and `check` report a result.
A backup with `keysOnly` has no dump, and reads the mounted Secrets in $KEYS.
"""

import base64
import errno
import gzip
import hashlib
import hmac
import io
import json
import os
import re
import shutil
import sys
import tempfile
import zlib
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import quote

from cryptography.exceptions import InvalidSignature, InvalidTag
from cryptography.fernet import Fernet, InvalidToken
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from old_formats import OLD_FORMATS
from pods.result import is_too_large, report_success

FORMAT = 2
DUMP_FILE, KEY_FILE = "databases.sql.gz.age", "keys.json.age"
# The manifest has the second name until the backup is verified.
MANIFEST, UNVERIFIED = "manifest.json", "unverified.json"
CHUNK_BYTES, AGE_CHUNK_BYTES, TAG_BYTES = 1 << 20, 1 << 16, 16
# The signature of this text is the authentication key (ADR 13).
AUTHENTICATION_TEXT = b"backup manifest authentication v1"
# The undo backups of this many restores are kept, and so are all younger ones.
UNDO_RESTORES, UNDO_AGE = 3, timedelta(days=30)
# The maximum of `spec.timeout`.
MAX_UPLOAD_TIME = timedelta(hours=48)
AGE_VERSION = b"age-encryption.org/v1"

backup = json.loads(os.environ["BACKUP"])
secrets, work = Path(os.environ["SECRETS"]), Path(os.environ["WORK"])


def read_pem(path: Path) -> bytes:
    """Returns each BEGIN line, END line and word on its own line. OpenSSL silently skips an indented block."""
    return b"".join(word + b"\n" for word in re.findall(rb"-----[A-Z0-9 ]+-----|[A-Za-z0-9+/=]+", path.read_bytes()))


class VolumeStorage:
    def __init__(self, path: str) -> None:
        self.root = Path(path)

    def list(self) -> set[str]:
        return {str(file.relative_to(self.root)) for file in self.root.glob("*/*")}

    def read(self, name: str) -> Any:
        return (self.root / name).open("rb")

    def write(self, name: str, source: Any) -> None:
        path = self.root / name
        path.parent.mkdir(exist_ok=True)
        with path.with_name("partial").open("wb") as file:
            shutil.copyfileobj(source, file)
            file.flush()
            os.fsync(file.fileno())
        path.with_name("partial").replace(path)

    def rename(self, name: str, target: str) -> None:
        """Also works on a full volume."""
        (self.root / name).replace(self.root / target)

    def delete(self, name: str) -> None:
        path = self.root / name
        path.unlink()
        if not any(path.parent.iterdir()):
            path.parent.rmdir()


class S3Storage:
    def __init__(self, endpoint: str, bucket: str, region: str, prefix: str = "", **_: str) -> None:
        import boto3
        from botocore.config import Config

        # Many S3-compatible servers support neither bucket host names nor the checksums that boto3 sends by default.
        for direction in ("REQUEST_CHECKSUM_CALCULATION", "RESPONSE_CHECKSUM_VALIDATION"):
            os.environ[f"AWS_{direction}"] = "when_required"
        if (secrets / "proxy").exists():
            login = ":".join(quote((secrets / "proxy" / key).read_bytes(), safe="") for key in ("username", "password"))
            for variable in ("http_proxy", "https_proxy"):
                os.environ[variable] = os.environ[variable].replace("://", f"://{login}@")
        ca_file = None
        if (secrets / "s3/ca.crt").exists():
            with tempfile.NamedTemporaryFile(delete=False) as file:
                file.write(read_pem(secrets / "s3/ca.crt"))
            ca_file = file.name
        self.bucket, self.prefix = bucket, prefix and prefix + "/"
        self.client = boto3.client(
            "s3",
            endpoint_url=endpoint,
            region_name=region,
            aws_access_key_id=(secrets / "s3/accessKeyID").read_text(),
            aws_secret_access_key=(secrets / "s3/secretAccessKey").read_text(),
            verify=ca_file,  # With True, boto3 ignores REQUESTS_CA_BUNDLE.
            config=Config(s3={"addressing_style": "path"}, connect_timeout=10, retries={"mode": "standard"}),
        )

    def list(self) -> set[str]:
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket=self.bucket, Prefix=self.prefix)
        names = {item["Key"][len(self.prefix) :] for page in pages for item in page.get("Contents", [])}
        return {name for name in names if name.count("/") == 1}

    def read(self, name: str) -> Any:
        return closing(self.client.get_object(Bucket=self.bucket, Key=self.prefix + name)["Body"])

    def write(self, name: str, source: Any) -> None:
        self.client.upload_fileobj(source, self.bucket, self.prefix + name)

    def rename(self, name: str, target: str) -> None:
        write_json(target, read_json(name))
        self.delete(name)

    def delete(self, name: str) -> None:
        self.client.delete_object(Bucket=self.bucket, Key=self.prefix + name)


def read_exactly(source: Any, size: int) -> bytes:
    """Returns fewer than `size` bytes only at the end of the stream."""
    data = b""
    while len(data) < size and (part := source.read(size - len(data))):
        data += part
    return data


def read_chunks(source: Any, size: int) -> Iterator[tuple[bytes, bytes]]:
    """Yields each chunk with its nonce. The nonce marks the last chunk, so a truncated file cannot be decrypted."""
    index, chunk = 0, read_exactly(source, size)
    while following := read_exactly(source, size):
        yield index.to_bytes(11, "big") + b"\0", chunk
        index, chunk = index + 1, following
    yield index.to_bytes(11, "big") + b"\1", chunk


def oaep(label: Any) -> padding.OAEP:
    return padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), label)


def derive_key(file_key: bytes, salt: bytes, purpose: bytes) -> bytes:
    return HKDF(hashes.SHA256(), 32, salt, purpose).derive(file_key)


def encode(data: bytes) -> bytes:
    return base64.b64encode(data).rstrip(b"=")


def encrypt(source: Any, public_key: Any) -> Iterator[bytes]:
    """Yields an age file with one `ssh-rsa` recipient. Source: https://age-encryption.org/v1."""
    file_key, salt = os.urandom(16), os.urandom(16)
    ssh_key = public_key.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).split()[1]
    tag = encode(hashlib.sha256(base64.b64decode(ssh_key)).digest()[:4])
    body = encode(public_key.encrypt(file_key, oaep(AGE_VERSION + b"/ssh-rsa")))
    lines = [body[start : start + 64] for start in range(0, len(body) + 1, 64)]
    header = b"\n".join([AGE_VERSION, b"-> ssh-rsa " + tag, *lines, b"---"])
    yield header + b" " + encode(hmac.digest(derive_key(file_key, b"", b"header"), header, "sha256")) + b"\n" + salt
    cipher = ChaCha20Poly1305(derive_key(file_key, salt, b"payload"))
    for nonce, chunk in read_chunks(source, AGE_CHUNK_BYTES):
        yield cipher.encrypt(nonce, chunk, None)


class CurrentFormat:
    dump_file, key_file = DUMP_FILE, KEY_FILE
    chunk_bytes = AGE_CHUNK_BYTES

    def read_header(self, read: Callable[[int], bytes], private_key: Any) -> ChaCha20Poly1305:
        """Reads the header that `encrypt` writes, and returns the payload's cipher. Raises ValueError if it differs."""
        header = b""
        while not header.endswith(b"\n---"):
            if len(header) > 1024 or not (byte := read(1)):
                raise ValueError("invalid header")
            header += byte
        _, _, *lines, _ = header.split(b"\n")
        file_key = private_key.decrypt(base64.b64decode(b"".join(lines) + b"=="), oaep(AGE_VERSION + b"/ssh-rsa"))
        mac = b" " + encode(hmac.digest(derive_key(file_key, b"", b"header"), header, "sha256")) + b"\n"
        if not hmac.compare_digest(read(len(mac)), mac):
            raise ValueError("invalid header")
        return ChaCha20Poly1305(derive_key(file_key, read(16), b"payload"))


FORMATS: dict[int, Any] = {**OLD_FORMATS, FORMAT: CurrentFormat()}


def decrypt(source: Any, private_key: Any, backup_format: Any) -> Iterator[bytes]:
    try:
        cipher = backup_format.read_header(lambda size: read_exactly(source, size), private_key)
        for nonce, chunk in read_chunks(source, backup_format.chunk_bytes + TAG_BYTES):
            yield cipher.decrypt(nonce, chunk, None)
    except (ValueError, InvalidTag):
        sys.exit("The backup is corrupt, because it cannot be decrypted. Restore another backup.")


def decrypt_keys(key_file: bytes, private_key: Any, backup_format: Any) -> Any:
    content = b"".join(decrypt(io.BytesIO(key_file), private_key, backup_format))
    return json.loads(gzip.decompress(content) if content.startswith(b"\x1f\x8b") else content)


def fingerprint(public_key: Any) -> str:
    der = public_key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(der).hexdigest()


def checksum(source: Any) -> tuple[str, int]:
    """Returns the SHA-256 digest and the size in bytes."""
    digest, size = hashlib.sha256(), 0
    while chunk := source.read(CHUNK_BYTES):
        digest.update(chunk)
        size += len(chunk)
    return digest.hexdigest(), size


def serialize_without(manifest: Any, *omitted: str) -> bytes:
    fields = {name: value for name, value in manifest.items() if name not in omitted}
    return json.dumps(fields, sort_keys=True, separators=(",", ":")).encode()


def manifest_digest(manifest: Any) -> str:
    """The key file contains this digest, so it must not cover the checksum of the key file."""
    return hashlib.sha256(serialize_without(manifest, "sha256", "hmacSHA256")).hexdigest()


def manifest_hmac(manifest: Any, key: bytes) -> str:
    return hmac.digest(key, serialize_without(manifest, "hmacSHA256"), "sha256").hex()


def list_files(manifest: Any) -> list[str]:
    backup_format = FORMATS[manifest["format"]]
    return [backup_format.key_file] if manifest.get("keysOnly") else [backup_format.dump_file, backup_format.key_file]


def write_json(name: str, value: Any) -> None:
    storage.write(name, io.BytesIO(json.dumps(value, indent=2).encode()))


def read_json(name: str) -> Any:
    with storage.read(name) as source:
        return json.load(source)


def read_manifests(names: set[str], file: str, warn: Callable[[str], None] = print) -> list[Any]:
    """Returns the readable manifests of this control plane, oldest first. Other objects in the storage are ignored."""
    found = []
    for name in names:
        try:
            manifest = read_json(name) if name.endswith("/" + file) else {}
            if name == f"{manifest['id']}/{file}" and manifest["controlPlane"] == backup["controlPlane"]:
                old_format = OLD_FORMATS.get(manifest.get("format", FORMAT))
                found.append(
                    (manifest["createdAt"], name, old_format.convert_manifest(manifest) if old_format else manifest)
                )
        except (ValueError, KeyError, TypeError, FileNotFoundError):
            continue
        except Exception as error:
            if name == f"{backup.get('id')}/{file}":
                raise
            # A damaged backup must not prevent new backups, or the restore of another one.
            warn(f"Skipping {name}, because it cannot be read: {error}")
    return [manifest for *_, manifest in sorted(found)]


def verify_checksums(manifest: Any, names: set[str]) -> int:
    """Returns the size of the stored files in bytes."""
    total = 0
    for file in list_files(manifest):
        name = f"{manifest['id']}/{file}"
        if name not in names:
            sys.exit(f"The backup is incomplete, because {name} is missing.")
        with storage.read(name) as source:
            digest, size = checksum(source)
        if digest != manifest["sha256"][file]:
            sys.exit(f"The backup is corrupt, because {name} does not match the checksum in its manifest.")
        total += size
    return total


def describe_content(manifest: Any) -> dict[str, Any]:
    return {"releases": manifest["releases"], "missingKeys": sorted(manifest.get("missingKeys", ()))}


def write_encrypted(file: str, source: Any, public_key: Any) -> tuple[str, int]:
    with (work / file).open("w+b") as encrypted:
        encrypted.writelines(encrypt(source, public_key))
        encrypted.seek(0)
        return checksum(encrypted)


def build_check_result(manifest: Any, keys: Any, public_key: Any) -> dict[str, Any]:
    """The keys can fill a termination message, so they are compressed. The operator reads only the current format."""
    key_file = b"".join(encrypt(io.BytesIO(gzip.compress(serialize_without(keys))), public_key))
    fields = {
        name: manifest[name] for name in ("id", "createdAt", "writer", "dumpBytes", "dataBytes") if name in manifest
    }
    return {**fields, **describe_content(manifest), "keys": base64.b64encode(key_file).decode()}


def read_upload_keys() -> tuple[Any, bytes]:
    """Returns the public key and the authentication key. A mismatch must not stay unnoticed until a restore."""
    try:
        public_key = serialization.load_pem_public_key(read_pem(secrets / "encryption/public.pem"))
    except ValueError:
        public_key = None
    if not isinstance(public_key, rsa.RSAPublicKey) or not 2048 <= public_key.key_size <= 4096:
        sys.exit("public.pem must be an RSA public key with 2048 to 4096 bits.")
    try:
        key = base64.b64decode((secrets / "encryption/authenticationKey").read_bytes())
        public_key.verify(key, AUTHENTICATION_TEXT, padding.PKCS1v15(), hashes.SHA256())
    except (ValueError, InvalidSignature):
        sys.exit("authenticationKey does not match public.pem. Create it as docs/operate/backup.md describes.")
    return public_key, key


def read_secret(directory: Path) -> dict[str, str]:
    # The kubelet updates a mounted Secret by replacing this link. Its target holds one version of all entries.
    if (directory / "..data").exists():
        directory = (directory / "..data").resolve()
    return {key.name: key.read_text() for key in directory.iterdir()}


def can_decrypt(key: str, token: bytes) -> bool:
    try:
        Fernet(key).decrypt(token)
    except (ValueError, InvalidToken):
        return False
    return True


def describe_keys(key_secrets: dict[str, dict[str, str]], authentication_key: bytes) -> dict[str, Any]:
    """Returns the fields of the manifest that identify the keys, and count the values that no key decrypts."""
    ids, counts = {}, {}
    for name, entries in key_secrets.items():
        keys = entries.values()
        ids[name] = sorted({hmac.digest(authentication_key, f"key {key}".encode(), "sha256")[:8].hex() for key in keys})
        values = work / "encrypted" / name
        tokens = values.read_bytes().split() if values.exists() else []
        if count := sum(not any(can_decrypt(key, token) for key in keys) for token in tokens):
            counts[name] = count
    return {"keyIDs": ids, **({"missingKeys": counts} if counts else {})}


def encrypt_dump(manifest: Any, public_key: Any) -> str:
    """Adds the description of the dump to the manifest. Returns the digest of the plain dump."""
    revisions: dict[str, list[str]] = {}
    for database, revision in (line.split() for line in (work / "revisions").read_text().splitlines() if line):
        revisions.setdefault(database, []).append(revision)
    manifest.update(cloudID=(work / "cloud-id").read_text().strip(), schemaRevisions=revisions)
    manifest["dataBytes"] = int((work / "data-bytes").read_text())
    with (work / "databases.sql.gz").open("rb") as dump:
        manifest["sha256"][DUMP_FILE], manifest["dumpBytes"] = write_encrypted(DUMP_FILE, dump, public_key)
        dump.seek(0)
        return checksum(dump)[0]


def upload() -> None:
    public_key, authentication_key = read_upload_keys()
    if f"{backup['id']}/{MANIFEST}" in storage.list():
        return
    manifest: dict[str, Any] = {
        "format": FORMAT,
        **{field: backup[field] for field in ("id", "controlPlane", "writer", "series", "releases", "createdAt")},
        **{field: backup[field] for field in ("partlyMigrated", "keysOnly") if backup.get(field)},
        "publicKeySHA256": fingerprint(public_key),
        "sha256": {},
    }
    directory = Path(os.environ["KEYS"]) if backup.get("keysOnly") else work / "keys"
    keys: dict[str, Any] = {"secrets": {each.name: read_secret(each) for each in directory.iterdir()}}
    manifest.update(describe_keys(keys["secrets"], authentication_key))
    # These digests bind the files together even if the HMAC is removed. The stored files do not reveal the digest of
    # the plain dump.
    if not backup.get("keysOnly"):
        keys["dumpSHA256"] = encrypt_dump(manifest, public_key)
    keys["manifestSHA256"] = manifest_digest(manifest)
    manifest["sha256"][KEY_FILE], _ = write_encrypted(KEY_FILE, io.BytesIO(serialize_without(keys)), public_key)
    if is_too_large(**build_check_result(manifest, keys, public_key)):
        sys.exit(
            "The encryption keys are too large to restore. Save and remove the oldest retired keys, "
            "or move some services to another MariaDB."
        )
    manifest["hmacSHA256"] = manifest_hmac(manifest, authentication_key)
    delete_backup(backup["id"])
    delete_failed_uploads(manifest)
    while not try_to_store(manifest):
        # The new backup is not verified yet, so at least one other must stay.
        expired = list_expired(manifest, max(backup["keep"] - 1, 1)) if backup.get("keep") else []
        if not expired:
            sys.exit("The backup volume is full. Expand it, lower spec.keep, or run: kubectl openstack backup delete")
        delete_backup(expired[0]["id"])


def try_to_store(manifest: Any) -> bool:
    """Returns False, and leaves no file behind, if the volume is full."""
    try:
        # Written first, so that a later backup can identify an interrupted upload.
        write_json(f"{manifest['id']}/{UNVERIFIED}", manifest)
        for file in list_files(manifest):
            with (work / file).open("rb") as encrypted:
                storage.write(f"{manifest['id']}/{file}", encrypted)
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
        delete_backup(manifest["id"])
        return False
    return True


def verify() -> None:
    names, unverified = storage.list(), f"{backup['id']}/{UNVERIFIED}"
    manifest = read_json(unverified if unverified in names else f"{backup['id']}/{MANIFEST}")
    size = verify_checksums(manifest, names)
    if unverified in names:
        storage.rename(unverified, f"{backup['id']}/{MANIFEST}")
    report_success(sizeBytes=size, **describe_content(manifest))


def delete_backup(backup_id: str) -> None:
    names = storage.list()
    # An interrupted deletion must leave an unverified backup, which a later run deletes.
    if f"{backup_id}/{MANIFEST}" in names:
        storage.rename(f"{backup_id}/{MANIFEST}", f"{backup_id}/{UNVERIFIED}")
        names.add(f"{backup_id}/{UNVERIFIED}")
        print("Deleting backup", backup_id)
    files = [file for each in FORMATS.values() for file in (each.dump_file, each.key_file)]
    for name in (f"{backup_id}/{file}" for file in (*files, "partial", UNVERIFIED)):
        if name in names:
            # Another backup can delete the same failed upload.
            with suppress(FileNotFoundError):
                storage.delete(name)


def has_same_origin(other: Any, own: Any, *fields: str) -> bool:
    """Returns True if both manifests have the same writer and `fields`."""
    return all(other.get(field) == own.get(field) for field in ("writer", *fields))


def list_older(own: Any, file: str, *fields: str) -> list[Any]:
    """Returns the earlier manifests that have the same writer and `fields` as `own`, oldest first."""
    earlier = [other for other in read_manifests(storage.list(), file) if other["createdAt"] < own["createdAt"]]
    return [other for other in earlier if has_same_origin(other, own, *fields)]


def is_older_by(other: Any, own: Any, age: timedelta) -> bool:
    return bool(other["createdAt"] < (datetime.fromisoformat(own["createdAt"][:19]) - age).isoformat())


def delete_failed_uploads(own: Any) -> None:
    """The backups of one series never overlap, but a recent upload of another series can still be running."""
    for other in list_older(own, UNVERIFIED):
        has_ended = other.get("series") == own["series"] or is_older_by(other, own, MAX_UPLOAD_TIME)
        if has_ended and f"{other['id']}/{MANIFEST}" not in storage.list():
            delete_backup(other["id"])


def omit_newest_of_each_key(candidates: list[Any], manifests: list[Any]) -> list[Any]:
    """The private key of a new public key may be lost or wrong, so the newest backup of each key stays."""
    newest = {each.get("publicKeySHA256"): each["id"] for each in manifests}
    return [each for each in candidates if each["id"] not in newest.values()]


def is_needed_for_key(manifest: Any, others: list[Any]) -> bool:
    """Returns True if no other backup has one of its keys, or if each has more values that its keys cannot decrypt.

    An etcd restore can revert or delete a key Secret, and a recreated one can hold a placeholder.
    """
    for name, ids in manifest.get("keyIDs", {}).items():
        holders = [each for each in others if name in each.get("keyIDs", {})]
        own_count, *other_counts = (each.get("missingKeys", {}).get(name, 0) for each in (manifest, *holders))
        has_last_copy = set(ids).difference(*(each["keyIDs"][name] for each in holders))
        if has_last_copy or all(count > own_count for count in other_counts):
            return True
    return False


def list_expired(own: Any, keep: int, is_verified: bool = False) -> list[Any]:
    """Returns the verified backups of the same series and cloud, without the newest `keep`, oldest first."""
    series = list_older(own, MANIFEST, "series", "cloudID") + ([own] if is_verified else [])
    expired = [each for index, each in enumerate(series[:-keep], 1) if not is_needed_for_key(each, series[index:])]
    return omit_newest_of_each_key(expired, series)


def list_expired_undo_backups(own: Any) -> list[Any]:
    manifests = [*list_older(own, MANIFEST), own]
    undo = [each for each in manifests if each.get("series", "").startswith("OpenStackRestore/")]
    kept = list(dict.fromkeys(each["series"] for each in reversed(undo)))[:UNDO_RESTORES]
    expired = [each for each in undo if each["series"] not in kept and is_older_by(each, own, UNDO_AGE)]
    unneeded = [each for each in expired if not is_needed_for_key(each, manifests[manifests.index(each) + 1 :])]
    return omit_newest_of_each_key(unneeded, manifests)


def prune() -> None:
    """Deletes the expired backups of this writer, except for `restoredID`. Fails unless this backup is verified."""
    own = read_json(f"{backup['id']}/{MANIFEST}")
    expired = list_expired(own, backup["keep"], is_verified=True) if backup.get("keep") else []
    for each in expired + list_expired_undo_backups(own):
        if each["id"] != backup.get("restoredID"):
            delete_backup(each["id"])
    delete_failed_uploads(own)


def delete() -> None:
    delete_backup(find_manifest(storage.list())["id"])


def list_backups() -> None:
    """Prints one line of JSON for each unreadable manifest, and then for each verified backup, oldest first.

    `isNeededForKey` compares a backup with the others of the same writer and cloud.
    """
    manifests = read_manifests(storage.list(), MANIFEST, lambda warning: print(json.dumps({"warning": warning})))
    for manifest in manifests:
        others = [each for each in manifests if each is not manifest and has_same_origin(each, manifest, "cloudID")]
        try:
            is_needed = is_needed_for_key(manifest, others)
        except (AttributeError, TypeError):
            # A malformed manifest must not hide the others.
            is_needed = True
        print(json.dumps({**manifest, "isNeededForKey": is_needed}))


def find_manifest(names: set[str]) -> Any:
    manifests = read_manifests(names, MANIFEST)
    manifest = next((each for each in manifests if each["id"] == backup.get("id")), None)
    if manifest is None:
        newest = ", ".join(each["id"] for each in manifests[::-1][:5]) or "none"
        sys.exit(
            f"The storage has no verified backup {backup.get('id')} of a control plane named {backup['controlPlane']}. "
            f"Check spec.storage, spec.controlPlaneRef and spec.backupID. Its newest backups are: {newest}."
        )
    return manifest


def authenticate(manifest: Any, private_key: Any) -> None:
    if "hmacSHA256" in manifest:
        key = private_key.sign(AUTHENTICATION_TEXT, padding.PKCS1v15(), hashes.SHA256())
        if not hmac.compare_digest(str(manifest["hmacSHA256"]).encode(), manifest_hmac(manifest, key).encode()):
            sys.exit(f"Backup {manifest['id']} was modified or forged, because its HMAC is wrong. Restore another one.")
    elif not backup.get("allowUnauthenticated"):
        sys.exit(
            f"Backup {manifest['id']} is not authenticated, so it could be forged. If version 0.1.0 or 0.2.0 wrote it "
            "and you trust the storage, create a restore with spec.allowUnauthenticated or --allow-unauthenticated."
        )


def read_dump(manifest: Any, private_key: Any, output: Any) -> tuple[str, int]:
    """Returns the digest of the plain dump, and the size of its SQL statements in bytes."""
    digest, inflater, size = hashlib.sha256(), zlib.decompressobj(wbits=31), 0
    backup_format = FORMATS[manifest["format"]]
    with storage.read(f"{manifest['id']}/{backup_format.dump_file}") as source:
        for chunk in decrypt(source, private_key, backup_format):
            digest.update(chunk)
            output.write(chunk)
            while chunk:
                size += len(inflater.decompress(chunk, CHUNK_BYTES))
                chunk = inflater.unconsumed_tail
    inflater.flush()
    if not inflater.eof:
        sys.exit("The backup is corrupt, because its dump is truncated. Restore another backup.")
    return digest.hexdigest(), size


def read_private_key() -> Any:
    try:
        return serialization.load_pem_private_key(read_pem(secrets / "encryption/private.pem"), None)
    except (ValueError, TypeError):
        sys.exit("private.pem must be a private key without a passphrase.")


def read_backup(private_key: Any, output: Any) -> tuple[Any, Any]:
    """Authenticates the requested backup and writes its dump to `output`.

    Returns the manifest and the decrypted key file, both as in the current format.
    """
    names = storage.list()
    manifest = find_manifest(names)
    if manifest.get("keysOnly", False) != backup.get("keysOnly", False):
        contents, relation = ("only keys", "with") if manifest.get("keysOnly") else ("databases", "without")
        sys.exit(f"The backup contains {contents}. Restore it into a control plane {relation} spec.mariadb.external.")
    if manifest["format"] not in FORMATS:
        sys.exit(f"Backup {manifest['id']} has an unknown format. Restore it with the operator version that wrote it.")
    backup_format = FORMATS[manifest["format"]]
    if fingerprint(private_key.public_key()) != manifest["publicKeySHA256"]:
        sys.exit(f"Backup {manifest['id']} was encrypted for another key. Store the matching key as private.pem.")
    authenticate(manifest, private_key)
    verify_checksums(manifest, names)
    with storage.read(f"{manifest['id']}/{backup_format.key_file}") as source:
        encrypted_keys = read_exactly(source, CHUNK_BYTES)
    # The storage can return other bytes for a second read. The key file in turn has the digest of the dump.
    if hashlib.sha256(encrypted_keys).hexdigest() != manifest["sha256"][backup_format.key_file]:
        sys.exit("The backup was replaced in the storage while it was read. Restore another backup.")
    keys = decrypt_keys(encrypted_keys, private_key, backup_format)
    dump_digest, sql_bytes = (None, 0) if manifest.get("keysOnly") else read_dump(manifest, private_key, output)
    digests = {"manifestSHA256": manifest_digest(manifest), "dumpSHA256": dump_digest}
    # Backups of version 0.3.0 and earlier do not record the size of their data.
    manifest = {"dumpBytes": 0, "dataBytes": sql_bytes, **manifest}
    if manifest["format"] in OLD_FORMATS:
        return manifest, backup_format.convert_keys(keys, digests)
    if any(keys.get(name) != digest for name, digest in digests.items()):
        sys.exit("The backup was modified, because its files do not belong together. Restore another backup.")
    return manifest, keys


def check() -> None:
    private_key = read_private_key()
    with open(os.devnull, "wb") as output:
        manifest, keys = read_backup(private_key, output)
    report_success(**build_check_result(manifest, keys, private_key.public_key()))


def download() -> None:
    private_key = read_private_key()
    with (work / "databases.sql.gz").open("wb") as output:
        _, keys = read_backup(private_key, output)
    # The operator restores the keys that `check` has returned. They include the digests of the dump and the manifest.
    if keys != decrypt_keys(base64.b64decode(backup["keys"]), private_key, FORMATS[FORMAT]):
        sys.exit("The backup was replaced in the storage after it was checked. Restore another backup.")


try:
    location = json.loads(os.environ["STORAGE"])
    storage = VolumeStorage(**location) if "path" in location else S3Storage(**location)
    commands = {"upload": upload, "verify": verify, "prune": prune, "list": list_backups, "check": check}
    {**commands, "download": download, "delete": delete}[sys.argv[1]]()
except Exception as error:
    # The status quotes the end of the log, so a traceback would hide the cause.
    sys.exit(f"{type(error).__name__}: {error}")
