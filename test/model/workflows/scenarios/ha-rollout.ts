import { testCeph } from '../../../support/ceph.ts';
import type { WorkflowScenario } from '../scenario.ts';
import { optionalSections } from '../../../support/services.ts';

const kind = 'OpenStackControlPlane';

export const haRolloutScenarios: readonly WorkflowScenario[] = [
  {
    kind,
    workflow: 'HARollout',
    title: 'conversion to high availability',
    specs: {
      [kind]: {
        ...optionalSections,
        ceph: testCeph,
      },
    },
    start: (cluster) => cluster.patch(kind, { spec: { availability: 'HA' } }),
    // After the start, the CRD rejects a return to Single, so the workflow cannot be canceled.
    actions: {
      'the database fails': (cluster) => cluster.failPods(/-mariadb-0$/, 'pod-not-ready'),
      'a user resets the availability of a service': (cluster) =>
        cluster.patch('Keystone', { spec: { availability: null } }),
    },
    unreachable: {
      'PinningServices → Idle': 'The conversion cannot be canceled, and no component switches in this state.',
    },
    statusOnlyMutants: {
      'Idle → PinningServices without its guard': 'The workflow affects only components that have not switched yet.',
    },
  },
];
