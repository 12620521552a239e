/** Selects the simulation and integration files that a part of the nightly tier runs (ADR 27). */
import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { isInNightlySample } from './tier.ts';

const root = resolve(import.meta.dirname, '../..');

/** The files that check for the loss of data, keys or instances with more cases than the gate. They run every night. */
const dataSafetyFiles = [
  'src/machines/kinds/backup/backup.sim',
  'src/machines/kinds/backup/restore.sim',
  'src/machines/kinds/backup/run-once.sim',
  'src/machines/kinds/barbican/control-plane.sim',
  'src/machines/kinds/cinder/control-plane.sim',
  'src/machines/kinds/keystone/credential-keys.sim',
  'src/machines/kinds/nova/drain-guard.sim',
  'src/machines/kinds/nova/maintenance.sim',
  'src/machines/kinds/nova/scale.sim',
  'src/machines/kinds/ovn/upgrade.sim',
  'src/machines/kinds/rabbitmq/upgrade.sim',
  'src/machines/openstack/service/store-owner.sim',
  'src/machines/resources/clustering/cluster-sequences.sim',
  'test/api-server/deletion',
  'test/api-server/etcd-restore',
  'test/api-server/sigkill',
  'test/ceph-check/check',
  'test/config-escaping/compute-host-jobs',
  'test/config-escaping/housekeeping',
  'test/config-escaping/identity',
  'test/config-escaping/rabbitmq',
  'test/config-escaping/s3-check',
  'test/galera-sim/galera.sim',
  'test/helm-chart/release',
  'test/helm-chart/upgrade',
  'test/kubectl/drain',
  'test/model/workflows/conditions.sim',
  'test/model/workflows/overlaps.sim',
  'test/model/workflows/unattended.sim',
  'test/operator-upgrade/upgrade',
  'test/simulation/cloud-data.sim',
  'test/simulation/clusters.sim',
  'test/simulation/data.sim',
  'test/simulation/etcd-restore.sim',
].map((name) => `${name}.test.ts`);

// Check the list in every tier, so that the gate detects a renamed file.
const missing = dataSafetyFiles.find((file) => !existsSync(resolve(root, file)));
if (missing !== undefined) throw new Error(`${missing} does not exist. Update test/support/nightly-files.ts.`);

/** Returns true if the file at the absolute `path` runs tonight. */
export function isNightlyFile(project: string, path: string): boolean {
  const file = relative(root, path);
  const isSampledSuite = project === 'sim' || project.startsWith('integration:');
  return !isSampledSuite || dataSafetyFiles.includes(file) || isInNightlySample(file);
}
