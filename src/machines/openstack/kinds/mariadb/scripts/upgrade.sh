#!/bin/bash
# Upgrades MariaDB's system tables if a different server version wrote them, or if a state transfer replaced them. The
# service databases need no upgrade.
sql() { mariadb --defaults-file=/etc/mariadb/local.cnf --skip-column-names --init-command='SET wsrep_on = OFF' "$@"; }

# Galera cannot abort the statements of the upgrade, because they are not replicated. If one of them blocks replication,
# flow control stops the writes of the whole cluster. mariadb-upgrade has no option for a lock timeout, so this function
# cancels each statement that waits too long. Dumps and state transfers use the same account, and are excluded.
cancel_blocked_statements() {
  sql --execute "SELECT CONCAT('KILL QUERY ID ', query_id, ';') FROM information_schema.processlist
    WHERE user = SUBSTRING_INDEX(USER(), '@', 1) AND state = 'Waiting for table metadata lock' AND time >= 2
    AND info NOT RLIKE '^(SELECT|SHOW|BACKUP)'" | sql --force
}

until sql --execute 'SELECT 1' >/dev/null 2>&1; do sleep 2; done
delay=2
while mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed; do
  mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf &
  while sleep 1 && kill -0 $! 2>/dev/null; do cancel_blocked_statements; done
  wait $! && exit
  echo "The upgrade of the system tables failed. The next attempt starts in $delay seconds."
  sleep $delay
  delay=$((delay < 300 ? delay * 2 : delay))
done
