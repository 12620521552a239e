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
mapfile -t shell_files < <(list_files '*.sh' ':!cluster' .ci/run .ci/nightly .ci/prepare)
mapfile -t cluster_shell_files < <(list_files 'cluster/*.sh')

if [ "${1:-}" = --fix ]; then
  ruff check --fix-only "${python_files[@]}"
  ruff format --force-exclude "${python_files[@]}"
fi

status=0
ruff check "${python_files[@]}" || status=1
ruff format --force-exclude --check "${python_files[@]}" || status=1
mypy "${pod_python_files[@]}" || status=1
export SHELLCHECK_OPTS='--external-sources --source-path=SCRIPTDIR --source-path=cluster'
shellcheck "${shell_files[@]}" || status=1
# Editing a file in cluster/ invalidates cached images and binaries, so its exceptions are listed here: scripts in
# single quotes (SC2016), a PATH that is changed only for a subshell (SC2031), and a word list in lock.sh (SC2046).
shellcheck --exclude=SC2016,SC2031,SC2046 "${cluster_shell_files[@]}" || status=1
exit $status
