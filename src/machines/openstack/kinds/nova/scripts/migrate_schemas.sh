#!/bin/sh
# Migrates the schemas of Nova's three databases. $CELL0_DATABASE is the name of the cell0 database.
# $1 is the path of manage_batch.py.
#
# cell0 must be mapped before `db sync`, which otherwise skips the cell0 database and still succeeds. The URL in the
# mapping is a template that each reader fills from its own configuration, so a password rotation does not change it.
set -eu

/var/lib/kolla/venv/bin/python3 "$1" api_db sync \
  + cell_v2 map_cell0 --database_connection "{scheme}://{username}:{password}@{hostname}:{port}/${CELL0_DATABASE}?{query}" \
  + db sync
