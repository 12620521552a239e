#!/usr/bin/env bash
# Usage: create.sh ID COMMIT
# Writes the backup storage/ID with the programs of a commit.
set -euo pipefail
id=$1 commit=$2
cd "$(dirname "$0")"
python=$(../../../cluster/python.sh)
WORK=$(mktemp -d)
trap 'kill "$server"; wait; rm -rf "$WORK"' EXIT
read_program() { git show "$commit:$(git ls-tree -r --full-tree --name-only "$commit" | grep "/backup/scripts/$1$")"; }

options=(--no-defaults "--datadir=$WORK/data" "--tmpdir=$WORK")
login=(--no-defaults "--socket=$WORK/socket" --skip-ssl)
mariadb-install-db "${options[@]}" >/dev/null
/usr/sbin/mariadbd "${options[@]}" "--socket=$WORK/socket" "--user=$(id -un)" --skip-networking --skip-grant-tables 2>/dev/null &
server=$!
until mariadb "${login[@]}" --execute 'DO 1' 2>/dev/null; do kill -0 "$server"; sleep 0.2; done
mariadb "${login[@]}" "--init-command=SET @backup_id = '$id'" <rows.sql

export WORK KEYS=$WORK/mounted SECRETS=$WORK/secrets OUTPUT=$WORK/output TERMINATION_LOG=$WORK/output
# Each key is derived from its name, so that the test can compute it.
for key in keystone-credential-keys/{0,1} barbican-kek/kek heat-encryption-key/key; do
  mkdir -p "$KEYS/${key%/*}"
  printf '%s' "$id/$key" | openssl dgst -sha256 -binary | basenc --base64url -w0 >"$KEYS/$key"
done
mkdir -p "$SECRETS/encryption" storage
openssl pkey -in private.pem -pubout >"$SECRETS/encryption/public.pem"
printf 'backup manifest authentication v1' | openssl dgst -sha256 -sign private.pem | base64 -w0 >"$SECRETS/encryption/authenticationKey"

export KEYSTONE_DATABASE=c_keystone__keystone ENCRYPTED_DATABASES='__keystone$' DATABASES_WITH_KEYS=c_keystone__keystone
bash -c "$(read_program dump.sh)" dump "${login[@]}"
BACKUP=$(jq -n --arg id "$id" '{$id, controlPlane: "c", writer: "uid-0", series: "s", createdAt: (now | strftime("%FT%T.000Z")),
  releases: ([("keystone", "glance", "placement", "neutron", "nova", "barbican", "heat") | {(.): "2026.1"}] | add)}')
export BACKUP STORAGE='{"path": "storage"}'
for command in upload verify; do "$python" -c "$(read_program archive.py)" "$command"; done
