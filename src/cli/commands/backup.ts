import { Builtin, refOf } from '../../kube/object.ts';
import { plain } from '../../kube/plain.ts';
import { Annotation, Label } from '../../machines/engine/annotations.ts';
import { isReady } from '../../machines/parts/pods/pods.ts';
import { Misuse } from '../../misuse.ts';
import { pickBehind, type CloudVerb } from '../cloud.ts';

interface Backup extends CloudVerb {
  /** By which kubectl finds the same cluster. */
  readonly where: readonly string[];
}

/**
 * Creates a consistent dump without blocking writes. The dump omits database users, which the operator manages. It drops each
 * database before it restores it, so that tables that a later migration created do not remain.
 */
const dump = `own=--defaults-file=/etc/mariadb/local.cnf
names=$(mariadb $own -BNe "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')")
[ -n "$names" ] || { echo 'The server has no databases to back up.' >&2; exit 1; }
exec mariadb-dump $own --single-transaction --quick --routines --add-drop-database --databases $names`;

/**
 * The last line of a complete dump. The exit code is not sufficient, because `kubectl exec` can truncate its output and still
 * exit with code 0 (kubernetes/kubernetes#124571). Line breaks in data are escaped, so a row cannot imitate this line.
 */
const trailer = /\n-- Dump completed on [^\n]+\n$/;

/**
 * Writes all databases of a MariaDB to standard output as SQL. Records the time on the MariaDB only if the dump is complete.
 *
 * @returns The exit code: 0 for a complete dump, otherwise 1.
 */
export async function backup({ where, ...asked }: Backup): Promise<number> {
  const { cli, client } = asked;
  if (cli.isTerminal) throw new Misuse('a copy goes into a file: kubectl openstack backup > cloud.sql');
  const { cr, kind, summary } = pickBehind(asked, 'MariaDB', 'has no databases: name a MariaDB or its control plane');
  const { namespace, name } = summary;
  const labelSelector = Object.entries({ [Label.instance]: name, [Label.name]: 'mariadb', [Label.component]: 'server' })
    .map((label) => label.join('='))
    .join();
  const { items } = await client.list(Builtin.Pod, { namespace, labelSelector });
  const pod = items.find(isReady);
  if (pod === undefined) {
    cli.complain(
      plain(`no server of MariaDB/${name} answers: kubectl openstack why -n ${namespace} mariadb/${name}\n`),
    );
    return 1;
  }
  const at = new Date(cli.clock.now()).toISOString();
  const exec = ['exec', '-n', namespace, pod.metadata.name, '-c', 'mariadb', '--', 'sh', '-ec', dump];
  const problem = await cli.download([...where, ...exec]).then(findProblem, (error: Error) => error.message);
  if (problem !== undefined) {
    cli.complain(plain(`Error: the backup is incomplete (${problem}). Delete the file and run the command again.\n`));
    return 1;
  }
  await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations: { [Annotation.backedUpAt]: at } } });
  cli.complain(
    plain(
      `Backed up all databases of MariaDB/${name} as of ${at}.\n` +
        `The dump does not contain encryption keys. Also back up the Secrets in namespace ${namespace}. See docs/backup.md.\n`,
    ),
  );
  return 0;
}

function findProblem({ code, tail }: { code: number; tail: string }): string | undefined {
  if (code !== 0) return `kubectl exec exited with code ${code}`;
  return trailer.test(tail) ? undefined : 'the output was truncated';
}
