#!/bin/sh
# Barbican 22.0.0 (2026.1) from PyPI: `barbican-manage --config-file FILE db upgrade`, with a file that is not in one of the
# places where Barbican looks by itself.
# The option is read and checked (a file that is not there is an error), and the schema is made in another database: by
# default in barbican.sqlite in the working directory. The command ends well; the database that FILE names stays empty.
# Fails when that changes.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check barbican==22.0.0
mkdir home elsewhere
printf '[database]\nconnection = sqlite:///%s/wanted.sqlite\n' "$folder" >mine.conf
export HOME="$folder/home"
if (cd elsewhere && ../env/bin/barbican-manage --config-file ../none.conf db upgrade) >log 2>&1; then echo 'takes a file that is not there'; exit 1; fi
(cd elsewhere && ../env/bin/barbican-manage --config-file ../mine.conf db upgrade) >log 2>&1 || { tail -n 20 log; exit 1; }
echo "made: $(find . -name '*.sqlite' -size +0)"
[ ! -s wanted.sqlite ] && [ -s elsewhere/barbican.sqlite ]
