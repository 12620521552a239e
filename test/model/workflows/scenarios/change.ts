import { mariadb } from '../../../../src/machines/openstack/kinds/mariadb/index.ts';
import { Annotation } from '../../../../src/machines/openstack/operator.ts';
import { testCeph } from '../../../support/ceph.ts';
import type { ScenarioAction, WorkflowScenario } from '../scenario.ts';
import { optionalSections } from '../../../support/services.ts';

const [kind, workflow] = ['OpenStackControlPlane', 'Change'];

const edit =
  (spec: object): ScenarioAction =>
  (cluster) =>
    cluster.patch(kind, { spec });

const recordBackup: ScenarioAction = (cluster) => {
  const annotations = { [Annotation.backedUpAt]: new Date(cluster.now()).toISOString() };
  return cluster.admin.mergePatch(mariadb.type, cluster.list(mariadb.type)[0]!.metadata, { metadata: { annotations } });
};

/** Applies an edit that cannot proceed, and removes the obstacle ten minutes later. */
const blockedUntil =
  (spec: object, remedy: ScenarioAction): ScenarioAction =>
  (cluster) => {
    cluster.later(remedy);
    return edit(spec)(cluster);
  };

export const changeScenarios: readonly WorkflowScenario[] = [
  {
    kind,
    workflow,
    title: 'edit of all components',
    specs: { [kind]: { ...optionalSections, ceph: testCeph } },
    start: edit({ podLabels: { team: 'a' } }),
    actions: { revert: edit({ podLabels: null }) },
    statusOnlyMutants: { 'Idle → Checking without its guard': 'Without an edit, no update is queued.' },
  },
  {
    kind,
    workflow,
    title: 'edit that waits for a backup',
    specs: { [kind]: { release: '2025.1', backupBeforeUpgrade: {} } },
    start: blockedUntil({ placement: { podLabels: { team: 'a' } }, mariadb: { release: '2026.1' } }, recordBackup),
    actions: { revert: edit({ placement: { podLabels: null }, mariadb: { release: null } }) },
  },
  {
    kind,
    workflow,
    title: 'edit that fails a check',
    nodes: [{ name: 'a' }],
    start: blockedUntil(
      { placement: { podLabels: { team: 'a' } }, availability: 'HA' },
      edit({ availability: 'Single' }),
    ),
    statusOnlyMutants: { 'Checking → Held removed': 'The components keep their specs in both states.' },
  },
  {
    kind,
    workflow,
    title: 'edit that breaks a check of the monitor',
    start: (cluster) => {
      cluster.failPods(/placement-api/, 'pod-slow', { readyAfterMs: 120_000 });
      // A check that is already failing does not pause an edit.
      cluster.later((later) => later.injectFault('service-errors:placement'), 10_000);
      return edit({ placement: { podLabels: { team: 'a' } }, nova: { podLabels: { team: 'a' } } })(cluster);
    },
  },
  {
    kind,
    workflow,
    title: 'edit that passes a check',
    start: edit({ availability: 'HA' }),
    unreachable: { Checking: 'The check ends with the next status update, which a stopped workflow may still write.' },
  },
  {
    kind,
    workflow,
    title: 'edit of all components that waits for a check',
    start: edit({ podLabels: { team: 'a' }, availability: 'HA' }),
  },
];
