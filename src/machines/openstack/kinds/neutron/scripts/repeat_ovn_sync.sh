#!/bin/bash -e
# Runs the `neutron-ovn-db-sync-util` command in the arguments, and repeats it if it could not create some objects.
#
# The tool only logs such an error and exits with 0. The cause is usually a failed transaction, so another run repairs
# the objects. If an object fails in every run, the Job still succeeds, because one broken object must not keep the
# Neutron API from starting. It then reports `isIncomplete`.
set -o pipefail
log=$(mktemp)
for _ in 1 2 3; do
  "$@" 2>&1 | tee "$log"
  grep -qE 'in OVN NB DB failed|failed in OVN NB DB' "$log" || exit 0
  unset REBUILD
done
echo 'Some Neutron objects are still missing from OVN after three runs. See the warnings above for their IDs.'
report_result passed '' '{"isIncomplete":true}'
