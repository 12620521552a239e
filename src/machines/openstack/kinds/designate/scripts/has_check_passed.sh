#!/bin/sh -e
# Succeeds if the last attempt of check_records.py passed and is recent. An attempt hangs while the broker is down.
if [ -z "$(find /tmp -maxdepth 1 -name problem -mmin -4)" ]; then
  echo 'The check of a changed record has no recent result'
  exit 1
fi
cat /tmp/problem
[ ! -s /tmp/problem ]
