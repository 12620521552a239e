/** The faults inside OpenStack and Ceph. The Pods of the services stay ready, so only a check detects them. */

import type { MonitoredFault } from '../nodes/monitor.ts';
import { badRequestError } from '../status-errors.ts';
import { matchComponents } from './components.ts';
import { formatNames, type Fault, type FaultControls, type Repair } from './fault.ts';

/** Maps each simulated Ceph failure to the exit code with which `check_ceph.py` reports it for the first pool. */
export const cephExitCodes: Readonly<Record<string, number>> = {
  unreachable: 10,
  'wrong-key': 30,
  'key-type': 100,
  'wrong-fsid': 40,
  'no-pool': 50,
  'no-permission': 60,
  'pool-full': 70,
  'osds-down': 80,
};

const isApiCheckOf =
  (service: string): MonitoredFault['fails'] =>
  (check) =>
    check.service === service && check.name !== 'catalog';

export const serviceFaults = {
  'ceph-fail': {
    appliesTo: 'Ceph',
    description: `The Ceph checks of all services fail. The causes are ${Object.keys(cephExitCodes).join(', ')}`,
    inject: failCephChecks,
  },
  'database-read-only': {
    appliesTo: 'cluster',
    description: 'The database rejects writes. Only the monitor detects this',
    inject: ({ monitor }) =>
      monitor.inject({
        fails: ({ name }) => name === 'write',
        failure: { cause: 'DatabaseReadOnly', message: 'The database is read-only' },
      }),
  },
  'broker-alarm': {
    appliesTo: 'cluster',
    description: 'A RabbitMQ memory alarm blocks all publishers. Only the monitor detects this',
    inject: ({ monitor }) =>
      monitor.inject({
        fails: ({ name }) => name === 'queue',
        failure: { cause: 'BrokerAlarm', message: 'RabbitMQ blocks publishers because of a memory alarm' },
      }),
  },
  'service-errors': {
    appliesTo: 'service',
    description: 'The API of a service, such as nova, returns HTTP 500 although its Pods are ready',
    inject: ({ monitor }, service) =>
      monitor.inject({
        fails: isApiCheckOf(service),
        failure: { cause: 'ServerError', message: 'The API returned HTTP 500' },
      }),
  },
  'account-disabled': {
    appliesTo: 'service',
    description: 'The Keystone user of a service, such as nova, is disabled',
    inject: ({ monitor }, service) =>
      monitor.inject({
        fails: isApiCheckOf(service),
        failure: { cause: 'AccountDisabled', message: `The user ${service} is disabled` },
        drift: { service, reason: 'Disabled', object: `user ${service}` },
      }),
  },
  'endpoint-deleted': {
    appliesTo: 'service',
    description: 'The public endpoint of a service, such as glance, is missing until its registration Job runs again',
    inject: ({ monitor }, service) =>
      monitor.inject({
        fails: (check) => check.service === service && check.name === 'catalog',
        failure: { cause: 'EndpointMissing', message: `The catalog has no public endpoint of ${service}` },
        drift: { service, reason: 'EndpointMissing', object: `public endpoint of ${service}` },
        repairedBy: { service, jobs: ['endpoint-create', 'bootstrap'] },
      }),
  },
} satisfies Record<string, Fault<'Ceph' | 'cluster' | 'service', FaultControls, string>>;

function failCephChecks({ overridePodBehavior }: FaultControls, cause: string): Repair {
  const [, exitCode] = Object.entries(cephExitCodes).find(([name]) => name === cause) ?? [];
  if (exitCode === undefined)
    throw badRequestError(`Unknown cause '${cause}'. Valid causes: ${formatNames(Object.keys(cephExitCodes))}`);
  const behavior = { crash: true, neverReady: true, exitCode, log: 'Simulated failure (sandbox fault ceph-fail)' };
  return overridePodBehavior(matchComponents(['ceph-check', 'ceph-claim']), behavior);
}
