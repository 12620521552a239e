// @module-tag data-safety
import { afterEach, describe, expect, it } from 'vitest';
import { mentioning } from '../../../../../test/support/messages.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin, ofType, type KubeObject } from '../../../../kube/object.ts';
import { readStoredStatus } from '../../../engine/status/stored-status.ts';
import { Annotation } from '../../operator.ts';
import { imageTag, supportedReleases } from '../../upgrade/releases.ts';
import { serverVersions } from '../../upgrade/server-versions.ts';

const cluster = { clusterEnabled: true, replicas: 3, spread: 'Preferred' };
const image = (tag: string) => ({ image: `quay.io/openstack.kolla/rabbitmq:${tag}` });
const tagOf = (pod: KubeObject) => imageTag(ofType(Builtin.Pod, pod)?.spec?.containers[0]?.image ?? '').split('-')[0];
let cloud: TestCluster;
/** The Pods that were created, such as `0@2026.1` for a member and `feature-flags@2026.1` for a Job. */
let created: string[];

async function start(spec: object, kind = 'RabbitMQ'): Promise<void> {
  cloud = await createReadyCluster([[kind, 'q', spec]]);
  await cloud.start();
  await cloud.clock.advance(60_000);
  created = [];
  cloud.world.api.store.subscribe(Builtin.Pod, ({ type, object }) => {
    const { name, ownerReferences: [owner] = [] } = object.metadata;
    if (type === 'ADDED' && !name.includes('image-check'))
      created.push(`${(owner?.kind === 'Job' ? owner.name : name).slice(2)}@${tagOf(object)}`);
  });
}

async function change(spec: object, kind = 'RabbitMQ', metadata = {}): Promise<void> {
  await cloud.admin.mergePatch(cloud.typeOf(kind), { namespace, name: 'q' }, { metadata, spec });
  await cloud.clock.advance(600_000);
}

const broker = () => cloud.cr('RabbitMQ', 'q')!;
const status = () => readStoredStatus(broker())!;
const flags = (tag: string) => `feature-flags@${tag}`;
const upgradeTo = (tag: string, members = [2, 1, 0]) => [...members.map((ordinal) => `${ordinal}@${tag}`), flags(tag)];

it('knows the server versions of every supported release', () => {
  expect(Object.keys(serverVersions)).toEqual(Object.keys(supportedReleases));
});

describe('a RabbitMQ upgrade', () => {
  afterEach(() => cloud.stop());

  it('passes through 4.2, enables the flags of each version, and is recorded as one run', async () => {
    await start({ ...cluster, release: '2025.1' });
    await change({ release: '2026.2' });
    expect(created).toEqual([flags('2025.1'), ...upgradeTo('2026.1'), ...upgradeTo('2026.2')]);
    expect(status().run).toMatchObject({
      id: 2,
      type: 'Upgrade',
      outcome: 'Completed',
      message: mentioning('4.0', '4.3'),
    });
  });

  it.each([
    ['4.1.3', '4.3.6'],
    ['3.12.1', '4.0.5'],
    ['2026.2-custom', '4.2.5'],
  ])('from the tag %s to %s is refused before a Pod changes', async (from, to) => {
    await start(image(from));
    await change(image(to));
    expect(status()).toMatchObject({ cause: { reason: 'IncompatibleRelease' }, run: { outcome: 'Refused' } });
    await change(image(from));
    expect([created, isReady(broker())]).toEqual([[], true]);
    await change(image(to), 'RabbitMQ', { annotations: { [Annotation.skipChecks]: 'upgrade' } });
    expect(created).toEqual([`0@${to}`]);
  });

  it('replaces no member if the last image cannot be pulled, and can be reverted', async () => {
    await start({ ...cluster, release: '2025.1' });
    cloud.world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes(':2026.2'), { imageMissing: true });
    await change({ release: '2026.2' });
    expect(status().cause?.reason).toBe('ChangeHeld');
    await change({ release: '2025.1' });
    expect([created, isReady(broker())]).toEqual([[flags('2025.1')], true]);
  });

  it('stays at 4.2 while its flags cannot be enabled, and can end there', async () => {
    await start({ release: '2025.1' });
    const isJob = (pod: KubeObject) => pod.metadata.name.includes('feature-flags') && tagOf(pod) === '2026.1';
    const repair = cloud.world.overridePodBehavior(isJob, { exitCode: 1 });
    await change({ release: '2026.2' });
    await cloud.admin.delete(Builtin.StatefulSet, { namespace, name: 'q' });
    await change({});
    expect(status()).toMatchObject({ state: 'Degraded', workflows: [{ state: 'EnablingNewFlags' }] });
    await change({ release: '2025.1' });
    expect(status().cause?.reason).toBe('IncompatibleRelease');
    repair();
    await change({ release: '2026.1' });
    expect(created.filter((pod) => pod.startsWith('0@'))).toEqual(['0@2026.1', '0@2026.1']);
    expect(isReady(broker())).toBe(true);
  });

  it('continues when the pin of a broken intermediate image is corrected', async () => {
    const pins = (build: string) =>
      ['2025.1', `2026.1-${build}`, '2026.2'].map((tag) => ({ release: tag.slice(0, 6), tag }));
    await start({ ...cluster, release: '2025.1', imagePins: pins('broken') });
    const isBroken = (pod: KubeObject) =>
      pod.metadata.name === 'q-2' && JSON.stringify(pod['spec']).includes('-broken');
    cloud.world.overridePodBehavior(isBroken, { neverReady: true });
    await change({ release: '2026.2' });
    expect(created.splice(0)).toEqual([flags('2025.1'), '2@2026.1']);
    await change({ imagePins: pins('repaired') });
    expect(created).toEqual([...upgradeTo('2026.1'), ...upgradeTo('2026.2')]);
  });

  it('waits for scaling, and for a member that is down', async () => {
    await start({ ...cluster, release: '2025.1' });
    await change({ release: '2026.1' });
    created = [];
    const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.name === 'q-4', { neverReady: true });
    await change({ release: '2026.2', replicas: 5 });
    expect(created.splice(0)).toEqual(['3@2026.1', '4@2026.1']);
    repair();
    await change({});
    expect(created).toEqual(upgradeTo('2026.2', [4, 3, 2, 1, 0]));
  });

  it('postpones a password rotation until the last version runs', async () => {
    await start({ release: '2025.1' });
    await change({ release: '2026.2' }, 'RabbitMQ', { annotations: { [Annotation.rotate]: 'password=1' } });
    expect(created).toEqual([flags('2025.1'), ...upgradeTo('2026.1', [0]), ...upgradeTo('2026.2', [0]), '0@2026.2']);
  });

  it.each(['stopped', 'deleted'])('starts a %s broker with its old version first', async (how) => {
    await start({ release: '2025.1' });
    if (how === 'stopped') await change({ replicas: 0, release: '2026.1' });
    else await cloud.admin.delete(cloud.typeOf('RabbitMQ'), { namespace, name: 'q' });
    await cloud.clock.advance(600_000);
    if (how === 'deleted') await cloud.apply('RabbitMQ', 'q', { release: '2026.1' });
    await change({ replicas: 1 });
    expect(created).toEqual([...upgradeTo('2025.1', [0]), ...upgradeTo('2026.1', [0])]);
  });

  it('does not return to an old version after an image without a version has run', async () => {
    await start({ release: '2025.1' });
    await change(image('latest'));
    await change({ image: null, release: '2026.2' });
    expect(created).toEqual(['0@latest', '0@2026.2']);
  });

  it('is withdrawn when its field is removed from a control plane, unless a member has changed', async () => {
    const kind = 'OpenStackControlPlane';
    const request = (release: string | null) => change({ rabbitmq: { release }, ovnNetwork: { release } }, kind);
    await start({ release: '2025.1', ovnNetwork: {}, nova: { virtType: 'fake' } }, kind);
    const isNew = (pod: KubeObject) => JSON.stringify(pod['spec']).includes(':2026.2');
    const repair = cloud.world.overridePodBehavior(isNew, { imageMissing: true });
    // In a single edit, OVN would wait for RabbitMQ.
    await change({ ovnNetwork: { release: '2026.2' } }, kind);
    expect(conditionOf(cloud.cr('OVNNetwork', 'q-ovn'), 'Ready')?.reason).toBe('ChangeHeld');
    await request('2026.2');
    expect(conditionOf(cloud.cr('RabbitMQ', 'q-rabbitmq'), 'Ready')?.reason).toBe('ChangeHeld');
    await request(null);
    repair();
    await change({}, kind);
    expect([created, isReady(cloud.cr(kind, 'q'))]).toEqual([[`rabbitmq-${flags('2025.1')}`], true]);

    cloud.world.overridePodBehavior((pod) => pod.metadata.name === 'q-rabbitmq-0' && tagOf(pod) === '2026.1', {
      neverReady: true,
    });
    await request('2026.1');
    await request(null);
    expect(cloud.cr('RabbitMQ', 'q-rabbitmq')).toMatchObject({
      spec: { release: '2026.1' },
      status: { state: 'Degraded' },
    });
    await change({ rabbitmq: { release: '2025.1' } }, kind);
    expect(conditionOf(cloud.cr(kind, 'q'), 'Ready')?.message).toContain('spec.rabbitmq.release');
  });

  it('precedes the upgrade of OpenStack, whose status then names the outdated servers', async () => {
    const [kind, next] = ['OpenStackControlPlane', { release: '2026.1' }];
    const condition = () => conditionOf(cloud.cr(kind, 'q'), 'InfrastructureCurrent');
    await start({ release: '2025.1', ovnNetwork: {}, nova: { virtType: 'fake' } }, kind);
    expect(condition()).toBeUndefined();
    await change({ ...next, rabbitmq: next }, kind);
    expect(created.slice(0, 3)).toEqual([flags('2025.1'), ...upgradeTo('2026.1', [0])].map((pod) => `rabbitmq-${pod}`));
    expect(isReady(cloud.cr(kind, 'q'))).toBe(true);
    expect(condition()?.message).toEqual(mentioning('MariaDB 10.11', 'OVN 25.03', 'spec.ovnNetwork.release'));
    expect(condition()?.message).not.toContain('RabbitMQ');
    await change({ mariadb: next, ovnNetwork: next }, kind);
    expect(condition()).toBeUndefined();
  });
});
