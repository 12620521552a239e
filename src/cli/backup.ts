import { Builtin, refOf } from '../kube/object.ts';
import { plain } from '../kube/plain.ts';
import { Annotation, Label } from '../machines/engine/annotations.ts';
import { isReady } from '../machines/parts/pods/pods.ts';
import { Misuse } from '../misuse.ts';
import { pickBehind, type CloudVerb } from './cloud.ts';

interface Backup extends CloudVerb {
  /** By which kubectl finds the same cluster. */
  readonly where: readonly string[];
}

/** Of one moment, while all go on writing. Users and their passwords are not in it: the operator sets those. */
const dump = `own=--defaults-file=/etc/mariadb/local.cnf
names=$(mariadb $own -BNe "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')")
[ -n "$names" ] || { echo 'there is no database yet' >&2; exit 1; }
exec mariadb-dump $own --single-transaction --quick --routines --databases $names`;

/** Prints all databases of a MariaDB as SQL that makes them again, and notes on it when that was. Resolves to the exit code. */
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
  const code = await cli.kubectl([...where, ...exec]);
  if (code !== 0) {
    cli.complain('the copy is not whole: do not keep it\n');
    return 1;
  }
  await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations: { [Annotation.backedUpAt]: at } } });
  cli.complain(
    plain(`all databases of MariaDB/${name}, as they were at ${at}; docs/backup.md tells how to put them back\n`),
  );
  return 0;
}
