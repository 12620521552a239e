#!/bin/sh
# Fails if the Galera agent has not touched its status file for a minute. The agent itself supervises MariaDB.
[ $(($(date +%s) - $(stat -c %Y /run/mysqld/state))) -lt 60 ]
