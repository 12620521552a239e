#!/bin/bash
# Starts a Galera member. Each member upgrades its own system tables. $1 is the path of galera_agent.py.
bash /etc/mariadb/check_version.sh || exit
# The subshell exits immediately, so dumb-init adopts and reaps the background tasks.
(bash /etc/mariadb/upgrade.sh & bash /etc/mariadb/root_password.sh &)
exec python3 "$1"
