#!/bin/bash
# Resets the root password whenever it does not match the Secret. This can happen after an interrupted rotation, or
# after restoring a dump that contains the `mysql` schema.
#
# The statements are not replicated, because members receive a changed Secret at different times and would revert each
# other. The client's output is discarded, because an error message would quote the statement with the password.
checked='' next_check=0
while sleep 5; do
  # A login costs CPU time, so an unchanged password is checked only every 30 s.
  IFS= read -rd '' options </etc/mariadb/admin.cnf
  [ "$options" != "$checked" ] || ((SECONDS >= next_check)) || continue
  checked=$options next_check=$((SECONDS + 30))
  # The server can require TLS, but its certificate does not name the loopback address.
  # Errors 1045 and 1698 mean access denied, 1130 host not allowed, and 4151 account locked.
  mariadb --defaults-file=/etc/mariadb/admin.cnf --host=127.0.0.1 --ssl --skip-ssl-verify-server-cert --execute 'DO 0' 2>&1 |
    grep -qE '^ERROR (1045|1130|1698|4151) ' || continue
  if mariadb --defaults-file=/etc/mariadb/local.cnf --init-command='SET wsrep_on = OFF' </etc/mariadb/init.sql >/dev/null 2>&1; then
    echo 'The MariaDB root password did not match the Secret. It has been set to the value in the Secret.'
  else
    echo 'The MariaDB root password does not match the Secret and could not be updated. Delete this Pod to set the password.'
  fi
done
