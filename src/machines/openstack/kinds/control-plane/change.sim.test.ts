import { expect, it, onTestFinished } from 'vitest';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { isResourceNotReady } from '../../../engine/status/dependencies.ts';
import { Annotation } from '../../operator.ts';
import { recordBackup } from '../../../../../test/support/upgrade-backup.ts';

const order = ['MariaDB', 'RabbitMQ', 'Memcached', 'OVNNetwork', 'Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
const upTo = (kind: string) => order.slice(0, order.indexOf(kind) + 1);
const nameOf = (kind: string) => `c-${kind.replace('Network', '').toLowerCase()}`;
const label = (team: string | null) => ({ podLabels: { team } });
const refusedImage = { image: 'example.org/keystone:2026.1' };

async function startCloud() {
  const spec = { release: '2026.1', ovnNetwork: {}, nova: { virtType: 'fake' } };
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name }));
  const cluster = await createReadyCluster([['OpenStackControlPlane', 'c', spec]], { nodes });
  let operator = await cluster.start();
  onTestFinished(cluster.stop);
  const cloud = () => cluster.cr('OpenStackControlPlane', 'c')!;
  const get = (kind: string) => cluster.cr(kind, nameOf(kind))!;
  const { patch, waitFor } = cluster;
  const settle = () => cluster.clock.advance(900_000);
  const change = (changes: object) => patch('OpenStackControlPlane', 'c', { spec: changes });
  return {
    cloud,
    get,
    waitFor,
    backUp: () => recordBackup(cluster.world),
    waitForReady: () => waitFor(() => !isResourceNotReady(cloud()) && cloud().status?.state === 'Ready'),
    settle,
    change,
    changeAndSettle: (changes: object) => change(changes).then(settle),
    pause: (kind: string, value: 'true' | null) =>
      patch(kind, nameOf(kind), { metadata: { annotations: { [Annotation.paused]: value } } }),
    skipOrder: () =>
      patch('OpenStackControlPlane', 'c', { metadata: { annotations: { [Annotation.skipChecks]: 'order' } } }),
    labeled: (team: string) => order.filter((kind) => recordAt(get(kind), 'spec', 'podLabels')['team'] === team),
    breakPods: (kind: string, ...teams: (string | undefined)[]) =>
      cluster.world.overridePodBehavior(
        ({ metadata: { labels = {} } }) => labels[Label.instance] === nameOf(kind) && teams.includes(labels['team']),
        { crash: true, neverReady: true },
      ),
    loseStatus: async (whileStopped: () => Promise<unknown>) => {
      operator.kill();
      const type = cluster.typeOf('OpenStackControlPlane');
      await cluster.admin.mergePatch(type, { namespace, name: 'c' }, { status: null }, { subresource: 'status' });
      await whileStopped();
      operator = await cluster.start();
    },
    restartOperator: async () => {
      operator.kill();
      operator = await cluster.start();
    },
  };
}

it('adds and removes a label one component at a time', async () => {
  const { change, waitFor, waitForReady, labeled, get, cloud } = await startCloud();
  for (const team of ['a', null]) {
    const updated = () => order.filter((kind) => labeled('a').includes(kind) === (team !== null));
    await change(label(team));
    for (const kind of order) {
      await waitFor(() => updated().includes(kind));
      expect(updated()).toEqual(upTo(kind));
      expect(updated().filter((each) => isResourceNotReady(get(each)))).toEqual([kind]);
      expect(isResourceNotReady(cloud())).toBe(true);
    }
    await waitForReady();
  }
});

it.each(['MariaDB', 'Glance'])(
  'stops at a failure of %s, and reverts that component first',
  { tags: 'gate' },
  async (kind) => {
    const { change, waitFor, waitForReady, labeled, breakPods, settle, restartOperator, cloud } = await startCloud();
    breakPods(kind, 'a');
    await change(label('a'));
    await waitFor(() => labeled('a').includes(kind));
    await restartOperator();
    await settle();
    expect(labeled('a')).toEqual(upTo(kind));
    expect(cloud().status).toMatchObject({
      cause: { kind },
      workflows: [{ name: 'Change', state: `Updating${kind}` }],
      services: order.map((each) =>
        each === kind ? { change: 'Accepted' } : each === 'Nova' ? { change: 'Queued' } : {},
      ),
    });
    await change(label(null));
    await waitFor(() => !labeled('a').includes(kind));
    expect(labeled('a')).toEqual(upTo(kind).slice(1, -1));
    await waitForReady();
    expect(labeled('a')).toEqual([]);
  },
);

it('stops if a component fails after it was Ready with the change', async () => {
  const { change, labeled, waitFor, waitForReady, breakPods, settle } = await startCloud();
  await change(label('a'));
  await waitFor(() => labeled('a').includes('Placement'));
  const repair = breakPods('Glance', 'a');
  await settle();
  expect(labeled('a')).toEqual(upTo('Placement'));
  repair();
  await waitForReady();
});

it('stops at a component that refuses the change, also after another edit', async () => {
  const { change, labeled, waitForReady, changeAndSettle } = await startCloud();
  for (const team of ['a', 'b']) {
    await changeAndSettle({ ...label(team), keystone: refusedImage });
    expect(labeled(team)).toEqual(upTo('Keystone'));
  }
  await change({ keystone: { image: null } });
  await waitForReady();
  expect(labeled('b')).toEqual(order);
});

it('does not hold an unrelated edit behind a failed change', async () => {
  const { change, labeled, waitFor, get } = await startCloud();
  await change({ keystone: refusedImage });
  await waitFor(() => conditionOf(get('Keystone'), 'Stalled')?.status === 'True');
  await change({ nova: label('a') });
  await waitFor(() => labeled('a').includes('Nova'));
});

it('continues an edit after a newer, unrelated edit has failed', async () => {
  const { change, labeled, waitFor } = await startCloud();
  await change({ mariadb: label('a'), placement: label('a') });
  await waitFor(() => labeled('a').includes('MariaDB'));
  await change({ nova: { image: 'example.org/nova-api:2026.1' } });
  await waitFor(() => labeled('a').includes('Placement'));
});

it('passes a failed component if the order is skipped', async () => {
  const { change, labeled, waitFor, skipOrder } = await startCloud();
  await change({ ...label('a'), keystone: refusedImage });
  await waitFor(() => labeled('a').includes('Keystone'));
  await skipOrder();
  await waitFor(() => labeled('a').length === order.length);
});

it('applies only a repair while the release of one service waits for a backup', async () => {
  const { labeled, waitFor, waitForReady, breakPods, get, cloud, backUp, changeAndSettle } = await startCloud();
  breakPods('Glance', undefined);
  await waitFor(() => get('Glance').status?.state === 'Degraded');
  await changeAndSettle({ ...label('a'), glance: { release: '2026.2' }, backupBeforeUpgrade: {} });
  expect([labeled('a'), isReady(get('Glance')), get('Glance').spec?.release]).toEqual([['Glance'], true, '2026.1']);
  expect(cloud().status).toMatchObject({ workflows: [{ name: 'Change', state: 'WaitingForBackup' }] });
  backUp();
  await waitForReady();
  expect([labeled('a'), get('Glance').spec?.release]).toEqual([order, '2026.2']);
});

it.each([
  ['a service has an image without a release', { nova: { image: 'quay.io/openstack.kolla/nova-api:custom' } }, {}],
  ['Keystone has the release already', { keystone: { release: null } }, { keystone: { release: '2026.2' } }],
])('upgrades nothing without a backup if %s', async (_, edit, earlierEdit) => {
  const { change, waitForReady, settle, get, changeAndSettle } = await startCloud();
  await change(earlierEdit);
  await waitForReady();
  await settle();
  await changeAndSettle({ ...edit, release: '2026.2', backupBeforeUpgrade: { maxAge: '1m' } });
  expect(['Glance', 'Nova'].map((kind) => get(kind).spec?.release)).toEqual(['2026.1', '2026.1']);
});

it('waits for a backup before a database image without a version', async () => {
  const { get, cloud, changeAndSettle } = await startCloud();
  await changeAndSettle({
    mariadb: { image: 'quay.io/openstack.kolla/mariadb-server:latest' },
    backupBeforeUpgrade: {},
  });
  expect([get('MariaDB').spec?.image, cloud().status?.cause?.reason]).toEqual([undefined, 'BackupRequired']);
});

it('does not upgrade the broker while the database has not finished the same edit', async () => {
  const { breakPods, get, changeAndSettle } = await startCloud();
  breakPods('MariaDB', 'a');
  await changeAndSettle({ mariadb: { release: '2026.2', ...label('a') }, rabbitmq: { release: '2026.2' } });
  expect(['MariaDB', 'RabbitMQ'].map((kind) => get(kind).spec?.release)).toEqual(['2026.2', '2026.1']);
});

it('rolls an upgrade back if spec.release is removed after the loss of the status', async () => {
  const { change, waitFor, waitForReady, loseStatus, get } = await startCloud();
  await change({ release: '2026.2' });
  await waitFor(() => get('Glance').spec?.release === '2026.2');
  await loseStatus(() => change({ release: null }));
  await waitForReady();
  expect(['Keystone', 'Nova'].map((kind) => get(kind).spec?.release)).toEqual(['2026.1', '2026.1']);
});

it.each(['MariaDB', 'RabbitMQ'])('rolls OpenStack back while a downgrade of %s is refused', async (kind) => {
  const { change, waitFor, get, cloud, changeAndSettle } = await startCloud();
  const releases = (release: string) => ({ release, [kind.toLowerCase()]: { release } });
  await change(releases('2026.2'));
  await waitFor(() => get('Placement').spec?.release === '2026.2');
  await changeAndSettle(releases('2026.1'));
  const services = ['Keystone', 'Glance', 'Placement'].map(get);
  expect(services.map((each) => [each.spec?.release, isReady(each)])).toEqual(services.map(() => ['2026.1', true]));
  expect(recordAt(cloud(), 'status')['release']).toBe('2026.1');
  expect(conditionOf(get(kind), 'Stalled')?.reason).toBe('IncompatibleRelease');
  expect(['Available', 'Stalled'].map((type) => conditionOf(cloud(), type)?.status)).toEqual(['True', 'True']);
});

it('repairs a component while the rollout is stopped at an earlier one', async () => {
  const { change, labeled, waitFor, breakPods, settle, get } = await startCloud();
  breakPods('RabbitMQ', 'a');
  await change(label('a'));
  await waitFor(() => labeled('a').includes('RabbitMQ'));
  breakPods('Placement', undefined);
  await settle();
  expect(isReady(get('Placement'))).toBe(false);
  await change({ placement: label('repaired') });
  await waitFor(() => isReady(get('Placement')));
  expect(labeled('a')).toEqual(upTo('RabbitMQ'));
});

it('does not wait for a component that was failing before the change', async () => {
  const { change, labeled, waitFor, breakPods, get } = await startCloud();
  breakPods('Glance', undefined, 'a');
  await waitFor(() => get('Glance').status?.state === 'Degraded');
  await change(label('a'));
  await waitFor(() => labeled('a').length === order.length);
});

it('continues past a paused component, unless the change has made it unavailable', async () => {
  const { change, labeled, waitFor, waitForReady, pause, breakPods, settle, changeAndSettle } = await startCloud();
  await pause('Glance', 'true');
  await change(label('a'));
  await waitFor(() => labeled('a').length === order.length);
  await pause('Glance', null);
  await waitForReady();

  breakPods('MariaDB', 'b');
  await changeAndSettle(label('b'));
  await pause('MariaDB', 'true');
  await settle();
  expect(labeled('b')).toEqual(['MariaDB']);
});

it.each([{ release: '2026.2' }, { availability: 'HA' }, { tls: { enabled: false } }])(
  'completes a change together with %j',
  async (spec) => {
    const { change, labeled, waitForReady } = await startCloud();
    await change({ ...spec, ...label('a') });
    await waitForReady();
    expect(labeled('a')).toEqual(order);
  },
);

it('passes only the deletion policy and the labels of Services on while the rollout is stopped', async () => {
  const { change, get, labeled, breakPods, waitForReady, changeAndSettle } = await startCloud();
  breakPods('MariaDB', 'a');
  await changeAndSettle({ ...label('a'), deletionPolicy: 'Delete', serviceLabels: { team: 'a' } });
  expect(labeled('a')).toEqual(['MariaDB']);
  expect(order.filter((kind) => recordAt(get(kind), 'spec', 'serviceLabels')['team'] === 'a')).toEqual(order);
  expect(order.filter((kind) => get(kind).spec?.deletionPolicy === 'Delete')).toEqual(order);
  await change({ ...label(null), deletionPolicy: 'Retain' });
  await waitForReady();
  expect(order.filter((kind) => get(kind).spec?.deletionPolicy === 'Retain')).toEqual(order);
});
