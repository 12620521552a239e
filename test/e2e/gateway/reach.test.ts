import { execFileSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { reachedBy } from '../../../src/machines/engine/kind.ts';
import { kinds } from '../../../src/machines/index.ts';
import { condition, ensureOperator, makeNamespace } from '../support/cloud.ts';
import { kubectl, list, until } from '../support/kubectl.ts';
import { ask } from '../support/openstack.ts';
import { applyControlPlane, cloud, controlPlane, name } from '../support/whole-cloud.ts';

/** A port of a Service of the cloud, and whose Pods are behind it. */
interface Door {
  readonly at: string;
  readonly kind: string;
  readonly port: number;
}

/** A workload of each kind that goes anywhere. */
const from = {
  MariaDB: 'statefulset/cloud-mariadb',
  RabbitMQ: 'statefulset/cloud-rabbitmq',
  Memcached: 'deployment/cloud-memcached',
  Keystone: 'deployment/cloud-keystone-api',
  Glance: 'deployment/cloud-glance-api',
  Placement: 'deployment/cloud-placement-api',
  Neutron: 'deployment/cloud-neutron-server',
  Nova: 'deployment/cloud-nova-conductor',
  OVNNetwork: 'statefulset/cloud-ovn-sb-db',
};
const nodeCIDRs = ['10.88.0.1/32'];
const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
let doors: readonly Door[];

/** Tries all at once, and says which are open. */
const script = (): string =>
  `${doors.map(({ at }) => `(timeout 3 bash -c 'exec 3<>/dev/tcp/${at.replace(':', '/')}' 2>/dev/null && echo ${at} || true) &`).join('\n')}\nwait`;
const sorted = (said: string): string[] => said.split('\n').filter(Boolean).toSorted();

async function asStranger(): Promise<string[]> {
  const { text } = await ask(cloud, script(), { keystone: `${name}-keystone` });
  return sorted(text);
}

function mayReach(kind: string | undefined, door: Door): boolean {
  const target = kinds.find(({ declaration }) => declaration.kind === door.kind);
  if (target === undefined) throw new Error(`there is no kind ${door.kind}`);
  const { anybody = [], users = [], others = {}, kinds: using } = reachedBy(target, kinds);
  if (kind === door.kind || anybody.includes(door.port)) return true;
  return (
    kind !== undefined &&
    ((using.includes(kind) && users.includes(door.port)) || others[kind]?.includes(door.port) === true)
  );
}

const expected = (kind?: string): string[] =>
  doors
    .filter((door) => mayReach(kind, door))
    .map(({ at }) => at)
    .toSorted();

beforeAll(async () => {
  await ensureOperator();
  await makeNamespace(cloud);
  await applyControlPlane(spec);
  await condition(cloud, controlPlane, 'Ready', 420);
  doors = (await list(cloud, 'services')).flatMap(({ metadata, ...rest }) => {
    const { ports } = rest['spec'] as { ports: { name: string; port: number }[] };
    const kind = kinds.find(
      ({ declaration }) => declaration.kind.toLowerCase() === metadata.labels?.['app.kubernetes.io/name'],
    );
    // A Service for names alone has to have a port, too.
    const open = ports.filter((port) => port.name !== 'none');
    return open.map(({ port }) => ({ at: `${metadata.name}:${port}`, kind: kind?.declaration.kind ?? '', port }));
  });
  execFileSync('bash', ['cluster/policies.sh'], { stdio: 'inherit' });
});

it('anybody reaches everything until a cloud asks for walls', async () => {
  expect(await asStranger()).toEqual(doors.map(({ at }) => at).toSorted());
});

it('strangers reach the APIs alone, and each service what it uses', async () => {
  await applyControlPlane({ ...spec, networkPolicy: { nodeCIDRs } });
  await until('the walls to stand', 120, async () => (await asStranger()).length === expected().length);
  expect(await asStranger()).toEqual(expected());
  const rows: string[] = [];
  for (const [kind, workload] of Object.entries(from)) {
    const said = sorted(await kubectl(['exec', '-n', cloud, workload, '--', 'bash', '-c', script()]));
    expect(said, `from ${kind}`).toEqual(expected(kind));
    rows.push(`${kind}: ${said.length} of ${doors.length} ports`);
  }
  console.log(rows.join('\n'));
});

it('the cloud works behind them, and has new Pods', async () => {
  await kubectl([
    'rollout',
    'restart',
    '-n',
    cloud,
    ...['keystone-api', 'nova-conductor', 'neutron-server'].map((one) => `deployment/${name}-${one}`),
  ]);
  for (const one of ['keystone-api', 'nova-conductor', 'neutron-server'])
    await kubectl(['rollout', 'status', '-n', cloud, `deployment/${name}-${one}`, '--timeout=600s']);
  await condition(cloud, controlPlane, 'Ready', 180);
  const { ok, text } = await ask(
    cloud,
    'openstack server list && openstack network agent list && openstack compute service list',
    {
      keystone: `${name}-keystone`,
    },
  );
  expect(ok, text).toBe(true);
});
