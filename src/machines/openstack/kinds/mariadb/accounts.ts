import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { asset } from '../../../engine/asset.ts';

const rootPasswordScript = asset(import.meta.url, 'scripts/root_password.sh');

/**
 * The local database account in a MariaDB Pod. It is used by probes, the Galera agent, state transfers (SST) and
 * backups. It has no password, so a password rotation cannot lock them out (ADR 19). The `unix_socket` plugin requires
 * the name to match the operating system user, which is `mysql` in Kolla's images.
 */
export const mariadbSocketUser = 'mysql';

/**
 * Returns the files that create and use the administrative accounts.
 *
 * - `local.cnf`: client options for `mariadbSocketUser`, over the socket.
 * - `admin.cnf`: client options for root, over the Service. Jobs mount this file.
 * - `init.sql`: creates both accounts and sets the root password. The server runs it at every start.
 * - `root_password.sh`: runs `init.sql` again whenever the running server rejects the password in `admin.cnf`.
 */
export function mariadbAccountFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  const password = { secret: managedResourceName(scope, 'root-password'), key: 'password' };
  const socketAccount = `'${mariadbSocketUser}'@'localhost'`;
  return {
    // `skip-ssl` disables TLS on the socket. Clients of MariaDB 11.4 and later would reject the server's certificate,
    // because this account has no password.
    'local.cnf': [`[client]\nsocket = /run/mysqld/mysqld.sock\nuser = ${mariadbSocketUser}\nskip-ssl\n`],
    'admin.cnf': [
      `[client]\nhost = ${scope.name}.${scope.namespace}.svc\nport = 3306\nuser = root\npassword = "`,
      { ...password, encoding: 'option' },
      '"\n',
    ],
    // Keep each SQL statement on one line. The server reads this file line by line and skips statements that it cannot
    // parse.
    'init.sql': [
      // Remove the insecure accounts that mariadb-install-db creates: anonymous users, and passwordless root accounts
      // for the local host names.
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
    'root_password.sh': [rootPasswordScript],
  };
}
