"""Re-encrypts Keystone's credentials, such as TOTP secrets and EC2 keys, with the primary key.

Usage: rewrap_credentials.py OLD_KEY_FILE --config-file FILE

Unlike `keystone-manage credential_migrate`, the script cannot overwrite a concurrent update, and tests the stored data
instead of its key hash. It can be interrupted at any point.
"""

import logging
import sys
from pathlib import Path

from cryptography.fernet import Fernet, InvalidToken
from keystone import conf
from keystone.common import sql
from keystone.credential.providers.fernet.core import get_multi_fernet_keys, primary_key_hash
from sqlalchemy import text

SELECT = text("SELECT id, encrypted_blob FROM credential")
UPDATE = text("UPDATE credential SET encrypted_blob = :new, key_hash = :hash WHERE id = :id AND encrypted_blob = :old")

if not Path(sys.argv[1]).exists():
    sys.exit("The Pod has mounted an outdated version of the credential keys. The operator retries the Job.")
# The status quotes the end of the log.
logging.disable(logging.WARNING)
conf.configure()
sql.initialize()
conf.CONF(sys.argv[2:], project="keystone")
all_keys, keys = get_multi_fernet_keys()
primary_key = Fernet(keys[0])


def list_outdated() -> dict[str, str]:
    """Returns the encrypted data of the credentials that the primary key cannot decrypt, by ID."""
    outdated = {}
    with sql.session_for_write() as session:
        for credential_id, blob in session.execute(SELECT):
            try:
                primary_key.decrypt(blob.encode())
            except InvalidToken:
                outdated[credential_id] = blob
    return outdated


for credential_id, old in list_outdated().items():
    try:
        new = all_keys.rotate(old.encode()).decode()
    except InvalidToken:
        continue
    with sql.session_for_write() as session:
        session.execute(UPDATE, {"id": credential_id, "old": old, "new": new, "hash": primary_key_hash(keys)})
if remaining := list(list_outdated()):
    sys.exit(
        f"Cannot re-encrypt {len(remaining)} credentials, such as {', '.join(remaining[:3])}. Add their key to the "
        "Secret as a retired key, or delete them from the table 'credential'."
    )
print("The primary key decrypts every credential")
