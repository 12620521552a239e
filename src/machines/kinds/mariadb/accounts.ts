import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { asset } from '../../engine/asset.ts';

const rootPasswordScript = asset(import.meta.url, 'scripts/root_password.sh');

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
 * - `root_password.sh`: runs `init.sql` again whenever the running server rejects the password in `admin.cnf`.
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
    'root_password.sh': [rootPasswordScript],
  };
}
