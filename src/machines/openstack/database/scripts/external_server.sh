#!/bin/bash
# Works on an external MariaDB or MySQL server, as the administrative account (ADR 14).
#
# Usage: external_server.sh check OWNER USER DATABASE SETTING...
#          Checks the server repeatedly, and exits to report a new problem. Each SETTING must be OFF. USER and
#          DATABASE are created and dropped to test the privileges.
#        external_server.sh create|update OWNER USER DATABASE...
#          Creates the user and the databases of a service, and sets the password. `update` fails if a database is missing.
#        external_server.sh drop OWNER USER DATABASE...
#          Drops the databases that `create` has created, and their user.
#
# The comment of the empty table `openstack_operator` in a database is `created by OWNER`, or `adopted by OWNER` if an
# administrator has handed over the database. Any other database belongs to another application or cloud. `create` and
# `update` adopt the databases of the comma-separated owners in $TAKE_OVER_FROM (ADR 14).
set -euo pipefail

action=$1 owner=$2 account="'$3'@'%'"
shift 3
directory=/etc/database errors=/tmp/errors

# run OPTION_FILE: executes the standard input. The flag that verifies the certificate also makes TLS mandatory.
run() {
  mariadb "--defaults-file=$1" "--ssl-ca=$directory/ca.crt" --ssl-verify-server-cert --connect-timeout=10 --batch \
    --skip-column-names --loose-skip-print-query-on-error "--init-command=SET sql_mode = ''"
}
query() { run "$directory/admin.cnf" <<<"$1"; }
fail() { echo "$1" >&2; exit 1; }

# An underscore in the database name of a grant is a wildcard, unless MySQL's partial_revokes is ON.
grant() {
  local pattern=${1//_/\\_}
  [[ $(query "SHOW GLOBAL VARIABLES LIKE 'partial_revokes'") != *ON ]] || pattern=$1
  query "GRANT ALL PRIVILEGES ON \`$pattern\`.* TO $account"
}

# Prints `missing`, `foreign` or the comment of the marker table.
read_marker() {
  query "SELECT COALESCE(
    (SELECT table_comment FROM information_schema.tables WHERE table_schema = '$1' AND table_name = 'openstack_operator'),
    (SELECT 'foreign' FROM information_schema.schemata WHERE schema_name = '$1'), 'missing')"
}
mark() { echo "CREATE TABLE \`$1\`.openstack_operator (id INT PRIMARY KEY) COMMENT '$2 by $owner'"; }

# Prints the code of the first problem, and writes its details to $errors. See `describeServerFailure` for the codes.
check_settings() {
  local variables version index=0
  if ! variables=$(query 'SHOW GLOBAL VARIABLES' 2>"$errors"); then
    case $(grep -aoE -m 1 '^ERROR [0-9]+' "$errors") in
      *2026) echo untrusted ;;
      # Access denied, host not allowed, password expired, account locked, or an unsupported authentication plugin.
      *1045 | *1698 | *1130 | *1820 | *1862 | *3118 | *4151 | *2059) echo loginRejected ;;
      *) echo unreachable ;;
    esac
    return 1
  fi
  version=$(sed -n 's/^version\t//p' <<<"$variables")
  printf '%s\n' "$([[ $version == *MariaDB* ]] && echo 10.11 || echo 8.4)" "$version" | sort --version-sort --check=quiet ||
    { echo "The server has version $version." >"$errors"; echo tooOld; return 1; }
  for setting; do
    # MariaDB 12 has further values for read_only.
    if grep -P "^$setting\t(?!OFF$)" <<<"$variables" >"$errors"; then echo "forbiddenSetting $index"; return 1; fi
    index=$((index + 1))
  done
}

# Privileges can come from roles and name patterns, so only an attempt proves them.
check_privileges() {
  local cleanup="DROP USER IF EXISTS $account; DROP DATABASE IF EXISTS \`$1\`"
  # The suffix satisfies password policies.
  query "$cleanup; CREATE USER $account IDENTIFIED BY '$(head -c 24 /dev/urandom | base64)aA1!' REQUIRE SSL;
    CREATE DATABASE \`$1\` CHARACTER SET utf8mb3; $(mark "$1" created)" && grant "$1" && query "$cleanup" && return
  query "$cleanup" 2>/dev/null || true
  echo noPermission
  return 1
}

# The operator reads only the Pod's status, so a new problem is reported by an exit. After the restart, the check keeps
# running while the problem is unchanged. It therefore notices a repair without waiting for the kubelet's back-off.
check() {
  local database=$1 problem previous='' reported code index
  shift
  reported=$(cat /tmp/reported 2>/dev/null || true)
  rm -f /tmp/passed /tmp/reported
  while true; do
    if problem=$(check_settings "$@" && { [ -e /tmp/passed ] || check_privileges "$database" 2>"$errors"; }); then
      reported=
      touch /tmp/passed
    else
      cat "$errors" >&2
      if [[ $problem == "$previous" && $problem != "$reported" ]]; then # A single failure can be a failover of the server.
        echo "$problem" >/tmp/reported
        read -r code index <<<"$problem"
        report_result failed "$code" "{\"index\":${index:-0}}" "$(<"$errors")"
        exit 1
      fi
    fi
    previous=$problem
    sleep 10
  done
}

is_mariadb() { [[ $(query 'SELECT VERSION()') == *MariaDB* ]]; }
is_rotating() { [[ -n $(<"$directory/both-passwords.sql") ]]; }

# Sets the new password and keeps the previous one. Fails outside of a rotation, or if a password policy forbids it.
add_password() {
  is_rotating || return 1
  if is_mariadb; then
    query "ALTER USER $account $(<"$directory/both-passwords.sql")"
  else
    query "ALTER USER $account $(<"$directory/password.sql") RETAIN CURRENT PASSWORD"
  fi
}

discard_previous_password() {
  local definition
  if is_mariadb; then
    # A password policy can forbid setting the same password again, so do that only if the account has two.
    definition=$(run /tmp/login.cnf <<<'SHOW CREATE USER')
    [[ $definition != *' OR '* ]] || query "ALTER USER $account $(<"$directory/password.sql")"
  else
    query "ALTER USER $account DISCARD OLD PASSWORD"
  fi
}

create() {
  local database marker conflict missing=() taken=() identified_by
  for database; do
    marker=$(read_marker "$database")
    case $marker in
      "created by $owner" | "adopted by $owner") ;;
      missing) missing+=("$database") ;;
      *ed\ by\ ????????-????-????-????-????????????)
        if [[ ,${TAKE_OVER_FROM:-}, != *",${marker##* },"* ]]; then
          conflict="The database $database belongs to the installation ${marker##* }"
          report_result failed storeInUse "{\"owner\":\"${marker##* }\"}" "$conflict"
          fail "$conflict"
        fi
        taken+=("$database") ;;
      *) fail "The database $database already exists on the server of spec.external and was not created for this cloud, so it is left unchanged. Use another server, or another name for the control plane. If operator version 0.2.0 used it, follow docs/installation/upgrade-operator.md first. If the database holds the data of this cloud, run: DROP TABLE IF EXISTS \`$database\`.openstack_operator; $(mark "$database" adopted);" ;;
    esac
  done
  [[ $action == create || ${#missing[@]} == 0 ]] ||
    fail "The database ${missing[0]} no longer exists on the server of spec.external. Restore it. To start with an empty database instead, set the annotation openstack.k8s.io/accept-data on the MariaDB to its status.dataID, followed by =empty"
  for database in "${taken[@]}"; do query "ALTER TABLE \`$database\`.openstack_operator COMMENT 'adopted by $owner'"; done

  # An existing user belongs to this service if it has the service's password, or if a database does.
  cat "$directory/admin.cnf" "$directory/account.cnf" >/tmp/login.cnf
  if ! run /tmp/login.cnf <<<'DO 1' 2>/dev/null; then
    identified_by=$(<"$directory/password.sql")
    if ! query "CREATE USER $account $identified_by" 2>"$errors"; then
      grep -q '^ERROR 1396' "$errors" || fail "$(<"$errors")"
      [ ${#missing[@]} -lt $# ] ||
        fail "The user $account already exists on the server of spec.external and was not created for this cloud, so it is left unchanged. Drop the user, or use another name for the control plane."
      add_password || query "ALTER USER $account $identified_by"
    fi
  fi
  is_rotating || discard_previous_password
  # PyMySQL continues without TLS if the server does not offer it. Version 1.2.3 then fails the first login to MySQL.
  query "ALTER USER $account REQUIRE SSL PASSWORD EXPIRE NEVER"
  for database in "${missing[@]}"; do
    query "CREATE DATABASE \`$database\` CHARACTER SET utf8mb3; $(mark "$database" created)"
  done
  for database; do grant "$database"; done
}

drop() {
  local database marker created=() is_user_needed=false
  for database; do
    marker=$(read_marker "$database")
    case $marker in
      "created by $owner") created+=("$database") ;;
      missing) ;;
      *) is_user_needed=true; echo "Keeping the database $database, because it was not created for this cloud." ;;
    esac
  done
  # The user is dropped first, because only the databases prove that it belongs to this service.
  [[ ${#created[@]} == 0 || $is_user_needed == true ]] || query "DROP USER IF EXISTS $account"
  for database in "${created[@]}"; do query "DROP DATABASE \`$database\`"; done
}

case $action in
  check) check "$@" ;;
  create | update) create "$@" ;;
  drop) drop "$@" ;;
esac
