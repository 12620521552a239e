// @module-tag gate
// @module-tag data-safety
/** The operator upgrade of the gate. `handover.test.ts` has the other cases. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { Builtin, ofType } from '../../src/kube/object.ts';
import { cephKeySecrets } from '../support/ceph.ts';
import { buildBackupSecrets } from '../support/reference-cloud.ts';
import type { UpgradeTestCluster } from './cluster.ts';
import { loadSampleManifest, loadSampleManifests } from './samples.ts';
import { findUpgradeDisruptions, listCreatedObjects, replaceOperator, withUpgradeTestCluster } from './steps.ts';
import { checkOutBaselineVersion, currentOperatorVersion } from './version.ts';

const baseline = checkOutBaselineVersion();
const namespace = 'cloud';

/** Returns a hash of each password, key and certificate, by `SECRET/KEY`. Secrets with an owner hold configuration. */
function hashKeys(cluster: UpgradeTestCluster): Record<string, string> {
  const secrets = cluster
    .contents(namespace)
    .filter(({ kind, metadata }) => kind === Builtin.Secret.kind && metadata.ownerReferences === undefined);
  return Object.fromEntries(
    secrets.flatMap(({ metadata, data }) =>
      Object.entries((data ?? {}) as Record<string, string>).map(([key, value]) => [
        `${metadata.name}/${key}`,
        createHash('sha256').update(value).digest('hex'),
      ]),
    ),
  );
}

/** Returns the content of each file that is a program or starts one, by `SECRET/KEY`. Outdated Pods read these. */
function readPrograms(cluster: UpgradeTestCluster): Record<string, string> {
  const files = cluster
    .contents(namespace)
    .flatMap((object) =>
      Object.entries(ofType(Builtin.Secret, object)?.data ?? {}).map(
        ([key, value]) => [`${object.metadata.name}/${key}`, value] as const,
      ),
    );
  return Object.fromEntries(files.filter(([key, value]) => /\.py\b|\/ready\.json/.test(`${key} ${atob(value)}`)));
}

it('an upgrade of a highly available cloud with all services repeats no Job and changes no key', () =>
  withUpgradeTestCluster(async (cluster) => {
    const loadControlPlane = (spec: object = {}) =>
      loadSampleManifest(baseline, 'controlplane-all-services', { availability: 'HA', ...spec });
    const [, schedule, site] = loadSampleManifests(baseline, 'controlplane-production');
    // The account of the sample needs a public endpoint.
    const accounts = [{ name: 'demo', project: 'demo', roles: ['member'] }];
    const inventory = { ...site!, spec: { ...(site!['spec'] as object), accounts } };
    const { schedule: _, keep: __, ...backup } = schedule!['spec'] as Record<string, unknown>;
    await cluster.installCrds(baseline);
    const old = cluster.startOperator(baseline);
    await cluster.createNamespace(namespace);
    await cluster.apply(namespace, ...cephKeySecrets, ...buildBackupSecrets(namespace), loadControlPlane(), inventory);
    await cluster.waitForSettled(old);
    await cluster.apply(namespace, { ...schedule!, kind: 'OpenStackBackup', spec: backup });
    await cluster.waitForSettled(old);
    const [keys, { eventCount }] = [hashKeys(cluster), cluster];
    const programs = readPrograms(cluster);
    expect(programs).toHaveProperty(['cloud-mariadb-config/galera_agent.py']);
    expect(Object.keys(keys)).toContainEqual(expect.stringMatching(/^cloud-barbican-kek\//));
    expect(listCreatedObjects('Job', cluster.eventsSince(0))).toContain('Job/cloud/cloud-nova-db-sync');

    const next = await replaceOperator(cluster, old, currentOperatorVersion);
    // The statuses may still be those of the old version. Only the new version can complete this edit.
    await cluster.apply(namespace, loadControlPlane({ housekeeping: { retention: '744h' } }));
    await cluster.waitForSettled(next);

    const events = cluster.eventsSince(eventCount);
    expect.soft(listCreatedObjects('Job', events), 'repeated Jobs').toEqual([]);
    expect.soft(hashKeys(cluster), 'keys').toMatchObject(keys);
    const kept = readPrograms(cluster);
    expect
      .soft(
        Object.keys(programs).filter((key) => kept[key] !== programs[key]),
        'changed programs',
      )
      .toEqual([]);
    expect.soft(findUpgradeDisruptions(events, baseline, currentOperatorVersion)).toEqual([]);
    expect(next.errors).toEqual([]);
  }));
