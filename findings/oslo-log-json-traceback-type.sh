#!/bin/sh
# The JSONFormatter of oslo.log changed the type of its field `traceback`. With oslo.log 7.2.1 (OpenStack 2025.2), the
# field is a list of lines. With 8.1.0 (OpenStack 2026.1), it is one string. A log reader must accept both types:
#   7.2.1: list
#   8.1.0: str
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
cat >record.py <<'PYTHON'
import json, logging, sys
from oslo_log.formatters import JSONFormatter
try:
    raise ValueError("no driver")
except ValueError:
    record = logging.LogRecord("service", logging.ERROR, "", 0, "Cannot start", (), sys.exc_info())
print(type(json.loads(JSONFormatter().format(record))["traceback"]).__name__)
PYTHON
python3 -m venv env
for version in 7.2.1 8.1.0; do
  env/bin/pip install --quiet --disable-pip-version-check oslo.log==$version
  echo "$version: $(env/bin/python record.py)" | tee -a output
done
printf '7.2.1: list\n8.1.0: str\n' | cmp - output
