#!/usr/bin/env bash
# Usage: check-scripts.sh [--fix]
# Checks the Python and shell files with ruff, mypy and ShellCheck. Installs the tools from PyPI on first use.
# With --fix, ruff first formats the Python files and applies its safe fixes.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$(dirname "$(cluster/python.sh scripts/lint-requirements.txt)"):$PATH

list_files() { git ls-files --cached --others --exclude-standard -- "$@"; }
mapfile -t python_files < <(list_files '*.py')
mapfile -t pod_python_files < <(list_files 'src/*.py')
mapfile -t shell_files < <(list_files '*.sh' .ci/run .ci/nightly .ci/prepare)

if [ "${1:-}" = --fix ]; then
  ruff check --fix-only "${python_files[@]}"
  ruff format "${python_files[@]}"
fi

status=0
ruff check "${python_files[@]}" || status=1
ruff format --check "${python_files[@]}" || status=1
mypy "${pod_python_files[@]}" || status=1
shellcheck --external-sources --source-path=SCRIPTDIR --source-path=cluster "${shell_files[@]}" || status=1
exit $status
