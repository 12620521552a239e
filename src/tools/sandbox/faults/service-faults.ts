/** The faults inside OpenStack and Ceph. The Pods of the services stay ready, so only a check detects them. */

import type { MonitoredFault } from '../nodes/monitor.ts';
import { badRequestError } from '../status-errors.ts';
import { matchComponents } from './components.ts';
import { formatNames, type Fault, type FaultControls, type Repair } from './fault.ts';
import { failWith } from '../nodes/behavior.ts';

/** Maps each simulated Ceph failure to the code with which `check_ceph.py` reports it. */
export const cephFaultCodes: Readonly<Record<string, string>> = {
  unreachable: 'unreachable',
  'wrong-key': 'keyRejected',
  'key-type': 'keyTypeUnsupported',
  'wrong-fsid': 'wrongCluster',
  'no-pool': 'notFound',
  'no-permission': 'noPermission',
  'pool-full': 'poolFull',
  'osds-down': 'failing',
};

const isApiCheckOf =
  (service: string): MonitoredFault['fails'] =>
  (check) =>
    check.service === service && check.name !== 'catalog';

export const serviceFaults = {
  'ceph-fail': {
    appliesTo: 'Ceph',
    description: `The Ceph checks of all services fail. The causes are ${Object.keys(cephFaultCodes).join(', ')}`,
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
  const [, code] = Object.entries(cephFaultCodes).find(([name]) => name === cause) ?? [];
  if (code === undefined)
    throw badRequestError(`Unknown cause '${cause}'. Valid causes: ${formatNames(Object.keys(cephFaultCodes))}`);
  const behavior = {
    crash: true,
    neverReady: true,
    ...failWith(code, { message: 'Simulated failure (sandbox fault ceph-fail)' }),
  };
  return overridePodBehavior(matchComponents(['ceph-check', 'ceph-claim']), behavior);
}
