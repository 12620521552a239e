#!/bin/bash
# Replaces the databases with the dump in $WORK, and locks the restored instances and volumes. Arguments: the login
# options of the MariaDB client.
set -euo pipefail

login=("$@")
# `--binary-mode` disables the client's own commands. The text of an SQL error can contain row data, so only its code
# and line number are reported.
run() { mariadb "${login[@]}" --binary-mode --max-allowed-packet=1G --batch --skip-column-names "$@" 2>"$WORK/errors"; }
fail() { echo "The import failed: $(grep -aoE '^ERROR [0-9]+[^:]*' "$WORK/errors")" >&2; exit 1; }

# A libvirt domain is named after the row ID of its instance. The instances that were created after the backup keep their
# domains, so new rows must not reuse these IDs. The gap covers the case that the previous databases are lost.
select_next_id="SELECT IFNULL(MAX(auto_increment), 0) FROM information_schema.tables WHERE table_name = 'instances'"
previous_id=$(run --execute "$select_next_id") || fail
gzip -dc "$WORK/databases.sql.gz" | run || fail
restored_id=$(run --execute "$select_next_id") || fail
next_id=$((previous_id > restored_id + 100000 ? previous_id : restored_id + 100000))

# An instance may have moved or changed its state since the backup. Its lock keeps users and nova-compute from acting on
# it until its node has confirmed it. `restore_lock.py` reads the reason.
reason='Locked by a restore until the compute node confirms the instance'
is_placed="i.deleted = 0 AND (i.host IS NOT NULL OR i.vm_state = 'shelved_offloaded')"
is_reason="m.instance_uuid = i.uuid AND m.key = 'locked_reason' AND m.deleted = 0"
cells=$(run --execute "SELECT table_schema FROM information_schema.tables WHERE table_name = 'instance_system_metadata'") || fail
for cell in $cells; do
  run "$cell" --execute "
    ALTER TABLE instances AUTO_INCREMENT = $next_id;
    INSERT INTO instance_system_metadata (created_at, instance_uuid, \`key\`, value, deleted)
      SELECT UTC_TIMESTAMP(), i.uuid, 'locked_reason', '', 0 FROM instances i
      WHERE $is_placed AND NOT EXISTS (SELECT 1 FROM instance_system_metadata m WHERE $is_reason);
    UPDATE instance_system_metadata m JOIN instances i ON $is_reason
      SET m.value = LEFT(CONCAT('$reason', IF(i.locked, CONCAT('; previous lock: ', IFNULL(i.locked_by, 'owner'), ': ', m.value), '')), 255)
      WHERE $is_placed AND NOT (i.locked_by <=> 'admin' AND m.value LIKE '$reason%');
    UPDATE instances i SET i.locked = 1, i.locked_by = 'admin' WHERE $is_placed" || fail
done

# A volume may have been extended, attached or detached since the backup. `volume_lock.py` describes these entries.
cinders=$(run --execute "SELECT table_schema FROM information_schema.tables WHERE table_name = 'volume_admin_metadata'") || fail
for cinder in $cinders; do
  run "$cinder" --execute "
    DELETE FROM volume_admin_metadata WHERE \`key\` LIKE 'restore_lock%';
    INSERT INTO volume_admin_metadata (created_at, deleted, volume_id, \`key\`, value)
      SELECT UTC_TIMESTAMP(), 0, id, 'restore_lock', '' FROM volumes WHERE deleted = 0
      UNION ALL SELECT UTC_TIMESTAMP(), 0, volume_id, CONCAT('restore_lock:', id), '' FROM volume_attachment
        WHERE deleted = 0 AND instance_uuid IS NOT NULL" || fail
done
