import { expect, it, onTestFinished } from 'vitest';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../test/support/tier.ts';
import { podTemplateImages } from '../../engine/images.ts';

const names = `mariadb-server rabbitmq memcached ovn-nb-db-server ovn-sb-db-server ovn-northd ovn-controller keystone
  openvswitch-db-server openvswitch-vswitchd glance-api placement-api neutron-server neutron-metadata-agent nova-api
  nova-conductor nova-scheduler nova-compute nova-libvirt nova-ssh`.split(/\s+/);
const digestOf = (digit: string) => `sha256:${digit.repeat(64)}`;
const digestsOf = (digit: string) => Object.fromEntries(names.map((name) => [name, digestOf(digit)]));
const current = { release: '2026.1', tag: '2026.1-a', digests: digestsOf('1') };
const next = { release: '2026.2', tag: '2026.2-a', digests: digestsOf('2') };
const initial = { release: '2026.1', imagePins: [current] };

async function startCloud() {
  const cloud = await startComputeCluster(initial);
  onTestFinished(cloud.stop);
  const { world, controlPlane, waitFor, change } = cloud;
  // The registry serves no tags, and lacks the digest of zeros.
  world.overridePodBehavior((pod) => /"image":"[^@"]*("|@sha256:0)/.test(JSON.stringify(pod['spec'])), {
    imageMissing: true,
  });
  const workloads = () =>
    world.api.store
      .listNamespace(namespace)
      .map(({ object }) => object)
      .filter(({ kind }) => ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind));
  return {
    ...cloud,
    images: () => workloads().flatMap(podTemplateImages).toSorted(),
    rollOut: async (spec: object) => {
      const { generation } = (await change(spec)).metadata;
      await waitFor(() => isReady(controlPlane()) && controlPlane()?.status?.observedGeneration === generation);
    },
  };
}

it.each([
  ['an upgrade drops the pins of the infrastructure', { release: '2026.2', imagePins: [next] }, /imagePins.*2026\.1/],
  [
    'a digest is omitted',
    { imagePins: [{ ...current, digests: Object.fromEntries(Object.entries(current.digests).slice(0, -1)) }] },
    /imagePins.*nova-ssh/,
  ],
  [
    'the digest of a second container does not exist',
    { imagePins: [{ ...current, digests: { ...current.digests, 'openvswitch-vswitchd': digestOf('0') } }] },
    /imagePins.*skip-checks/,
  ],
  [
    'the digests are removed, and the tag does not exist',
    { imagePins: [{ release: current.release, tag: current.tag }] },
    /imagePins.*skip-checks/,
  ],
])('keeps all images if %s', async (_, spec, message) => {
  const { change, waitFor, controlPlane, clock, images, rollOut } = await startCloud();
  const before = images();
  await change(spec);
  await waitFor(() => message.test(conditionOf(controlPlane(), 'Ready')?.message ?? ''));
  // Give the operator time to do harm.
  await clock.advance(60_000);
  expect(images()).toEqual(before);
  expect(['Stalled', 'Available'].map((type) => conditionOf(controlPlane(), type)?.status)).toEqual(['True', 'True']);
  await rollOut(initial);
});

it.skipIf(isGate)('rolls out new digests, and uses the pins of each release after an upgrade', async () => {
  const { images, rollOut } = await startCloud();
  const versions = () => new Set(images().map((image) => image.slice(image.indexOf(':') + 1)));
  const rebuilt = { ...current, digests: digestsOf('3') };
  await rollOut({ imagePins: [rebuilt, next] });
  expect(versions()).toEqual(new Set([`2026.1-a@${digestOf('3')}`]));
  await rollOut({ release: '2026.2' });
  expect(versions()).toEqual(new Set([`2026.1-a@${digestOf('3')}`, `2026.2-a@${digestOf('2')}`]));
});
