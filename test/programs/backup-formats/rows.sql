CREATE DATABASE c_keystone__keystone;
USE c_keystone__keystone;
CREATE TABLE alembic_version (version_num VARCHAR(32));
INSERT INTO alembic_version VALUES ('r1');
CREATE TABLE role (id TEXT, name TEXT, domain_id TEXT);
INSERT INTO role VALUES (@backup_id, 'admin', '<<null>>');

CREATE DATABASE c_nova__nova;
USE c_nova__nova;
CREATE TABLE instances (id SERIAL, uuid TEXT, host TEXT, locked BOOL, locked_by TEXT, vm_state TEXT, deleted INT DEFAULT 0);
INSERT INTO instances (uuid, host, locked, locked_by, vm_state) VALUES
  ('a', 'n', 0, NULL, 'active'),
  ('b', 'n', 1, 'owner', 'active'),
  ('c', 'n', 1, 'admin', 'active'),
  ('d', NULL, 0, NULL, 'shelved_offloaded'),
  ('e', NULL, 0, NULL, 'error');
CREATE TABLE instance_system_metadata (created_at DATETIME, instance_uuid TEXT, `key` TEXT, value TEXT, deleted INT);
INSERT INTO instance_system_metadata VALUES
  (NULL, 'b', 'locked_reason', 'mine', 0),
  (NULL, 'c', 'locked_reason', 'Locked by a restore until the compute node confirms the instance', 0);
