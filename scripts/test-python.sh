#!/usr/bin/env bash
# Usage: test-python.sh [PYTEST_ARGUMENT...]
# Runs the unit tests of the Python programs. Installs pytest from PyPI on first use.
set -euo pipefail
cd "$(dirname "$0")/.."
exec "$(cluster/python.sh test/python/requirements.txt)" -B -m pytest --quiet "$@"
