"""Checks and re-encrypts Barbican's project keys, which the key encryption key (KEK) protects.

Usage: project_keys.py KEY_DIRECTORY --config-file FILE

The command re-encrypts every project key from the key in `old-kek` to the key in `kek`, and fails unless `kek` alone then
decrypts all of them. It can be interrupted and repeated. `barbican-manage simple_crypto rewrap_pkek` is not used, because
it exits with 0 after an error.

The readiness check of the API calls `find_data_error`.
"""

import sys
from pathlib import Path
from typing import Any, Optional

import sqlalchemy
from cryptography.fernet import Fernet, InvalidToken, MultiFernet
from oslo_config import cfg

SELECT_KEYS = sqlalchemy.text(
    "SELECT k.id, k.plugin_meta, k.deleted, p.external_id FROM kek_data k JOIN projects p ON p.id = k.project_id "
    "WHERE k.plugin_meta IS NOT NULL ORDER BY p.external_id"
)
UPDATE_KEY = sqlalchemy.text("UPDATE kek_data SET plugin_meta = :new WHERE id = :id AND plugin_meta = :old")

# The keys of a process never change, so each readiness check decrypts only the rows that have changed.
verified: set[str] = set()


def can_decrypt(keys: MultiFernet, token: str) -> bool:
    try:
        keys.decrypt(token.encode())
    except InvalidToken:
        return False
    return True


def describe_unreadable_keys(connection: Any, keys: MultiFernet) -> Optional[str]:
    rows = [row for row in connection.execute(SELECT_KEYS) if not row.deleted]
    verified.update(
        [row.plugin_meta for row in rows if row.plugin_meta not in verified and can_decrypt(keys, row.plugin_meta)]
    )
    projects = [row.external_id for row in rows if row.plugin_meta not in verified]
    if not projects:
        return None
    return (
        f"The key encryption key cannot decrypt {len(projects)} of {len(rows)} project keys, such as the key of project "
        f"{projects[0]}. Restore the key that encrypted them, or add it to Barbican's kek Secret as old-kek"
    )


def find_data_error(connection: Any, conf: cfg.ConfigOpts) -> Optional[str]:
    conf.register_opt(cfg.MultiStrOpt("kek", default=[], secret=True), "simple_crypto_plugin")
    try:
        keys = MultiFernet([Fernet(key) for key in conf.simple_crypto_plugin.kek])
    except ValueError:
        return "A key encryption key is not 32 bytes in URL-safe base64. Correct the value in Barbican's kek Secret"
    return describe_unreadable_keys(connection, keys)


def rewrap(key_directory: Path, arguments: list[str]) -> None:
    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.StrOpt("connection", secret=True), "database")
    conf(arguments)
    new_key, old_key = (Fernet((key_directory / name).read_text()) for name in ("kek", "old-kek"))
    new_only, both = MultiFernet([new_key]), MultiFernet([new_key, old_key])
    engine = sqlalchemy.create_engine(conf.database.connection, isolation_level="AUTOCOMMIT", hide_parameters=True)
    count = 0
    with engine.connect() as connection:
        for row in connection.execute(SELECT_KEYS).all():
            if not can_decrypt(new_only, row.plugin_meta) and can_decrypt(both, row.plugin_meta):
                token = both.rotate(row.plugin_meta.encode()).decode()
                count += connection.execute(UPDATE_KEY, {"id": row.id, "old": row.plugin_meta, "new": token}).rowcount
        if error := describe_unreadable_keys(connection, new_only):
            sys.exit(error)
    print(f"Re-encrypted {count} project keys. The new key decrypts all {len(verified)} project keys.")


if __name__ == "__main__":
    rewrap(Path(sys.argv[1]), sys.argv[2:])
