import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';

/**
 * The account of all processes in a MariaDB Pod: probes, the Galera agent, SST and backups. It has no password, so a
 * rotation cannot lock them out (ADR 33). The `unix_socket` plugin requires the name of the operating system user, which
 * is `mysql` in Kolla's images.
 */
export const mariadbSocketUser = 'mysql';

/**
 * Returns the files that create and use the administrative accounts.
 *
 * - `local.cnf`: client options for `mariadbSocketUser`, over the socket.
 * - `admin.cnf`: client options for root, over the Service. Jobs mount this file.
 * - `init.sql`: creates both accounts and sets the root password. The server runs it at every start.
 * - `root-password.sh`: runs `init.sql` again whenever the running server rejects the password in `admin.cnf`.
 */
export function mariadbAccountFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  const password = { secret: managedResourceName(scope, 'root-password'), key: 'password' };
  const socketAccount = `'${mariadbSocketUser}'@'localhost'`;
  return {
    // Without a password, clients of MariaDB 11.4 and later reject the server's certificate, even on the socket.
    'local.cnf': [`[client]\nsocket = /run/mysqld/mysqld.sock\nuser = ${mariadbSocketUser}\nskip-ssl\n`],
    'admin.cnf': [
      `[client]\nhost = ${scope.name}.${scope.namespace}.svc\nport = 3306\nuser = root\npassword = "`,
      { ...password, encoding: 'option' },
      '"\n',
    ],
    // The server reads one statement per line, and skips statements that it cannot parse.
    'init.sql': [
      // mariadb-install-db creates anonymous users, and root accounts without a password for the local host names.
      "DELETE FROM mysql.global_priv WHERE User = '' OR (User = 'root' AND Host <> '%');\n",
      'FLUSH PRIVILEGES;\n',
      `CREATE USER IF NOT EXISTS ${socketAccount} IDENTIFIED VIA unix_socket;\n`,
      `ALTER USER ${socketAccount} IDENTIFIED VIA unix_socket;\n`,
      `GRANT ALL PRIVILEGES ON *.* TO ${socketAccount} WITH GRANT OPTION;\n`,
      "CREATE USER IF NOT EXISTS 'root'@'%' ACCOUNT LOCK;\n",
      "ALTER USER 'root'@'%' IDENTIFIED BY '",
      { ...password, encoding: 'sql' },
      "' ACCOUNT UNLOCK;\n",
      "GRANT ALL PRIVILEGES ON *.* TO 'root'@'%' WITH GRANT OPTION;\n",
    ],
    'root-password.sh': [rootPasswordScript],
  };
}

/**
 * Resets the root password whenever it does not match the Secret. This can happen after an interrupted rotation, or
 * after restoring a dump that contains the `mysql` schema.
 *
 * The statements are not replicated, because members receive a changed Secret at different times and would revert each
 * other. The client's output is discarded, because an error message would quote the statement with the password.
 */
const rootPasswordScript = `while sleep 5; do
  mariadb --defaults-file=/etc/mariadb/admin.cnf --host=127.0.0.1 --skip-ssl --execute 'DO 0' 2>&1 |
    grep -qE '^ERROR (1045|1130|1698|4151) ' || continue
  if mariadb --defaults-file=/etc/mariadb/local.cnf --init-command='SET wsrep_on = OFF' </etc/mariadb/init.sql >/dev/null 2>&1; then
    echo 'The MariaDB root password did not match the Secret. It has been set to the value in the Secret.'
  else
    echo 'The MariaDB root password does not match the Secret and could not be updated. Delete this Pod to set the password.'
  fi
done
`;
