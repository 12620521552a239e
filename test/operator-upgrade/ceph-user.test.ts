// @module-tag data-safety
/** Instances of an older version name the libvirt secrets of the Ceph users that the cloud had at that time. */
import { expect, it } from 'vitest';
import { Builtin, ofType } from '../../src/kube/object.ts';
import { cephKeySecrets, testCeph } from '../support/ceph.ts';
import { loadSampleManifest } from './samples.ts';
import { replaceOperator, withUpgradeTestCluster } from './steps.ts';
import { checkOutBaselineVersion, currentOperatorVersion } from './version.ts';

const baseline = checkOutBaselineVersion();
const namespace = 'cloud';
const newKey = btoa('AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==');

it('keeps the Ceph keys of existing instances if the users change together with the operator version', () =>
  withUpgradeTestCluster(async (cluster) => {
    const loadControlPlane = (rbd: object) =>
      loadSampleManifest(baseline, 'controlplane-minimal', {
        ceph: testCeph,
        cinder: { rbd },
        nova: { virtType: 'qemu', rbd },
      });
    const readKeys = () =>
      cluster
        .contents(namespace)
        .map((object) => ofType(Builtin.Secret, object))
        .find((secret) => secret?.metadata.name === 'cloud-nova-libvirt-secrets')?.data ?? {};
    await cluster.installCrds(baseline);
    const old = cluster.startOperator(baseline);
    await cluster.createNamespace(namespace);
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'ceph-second' }, data: { userKey: newKey } };
    await cluster.apply(namespace, ...cephKeySecrets, secret, loadControlPlane({ user: 'first' }));
    await cluster.waitForSettled(old);
    const keys = readKeys();
    expect(Object.keys(keys)).toContain(`${testCeph.fsid}.key`);

    await replaceOperator(cluster, old, currentOperatorVersion, {
      whileStopped: () => cluster.apply(namespace, loadControlPlane({ user: 'second', secretName: 'ceph-second' })),
      staysUnready: true,
    });
    const countNewKeys = () => Object.values(readKeys()).filter((key) => key === newKey).length;
    await cluster.waitFor('both services have added the new key', () => countNewKeys() >= 2);
    expect(readKeys()).toMatchObject(keys);
  }));
