/** Tests the monitor of the reference cloud: its result, its credentials, and faults that only it can see. */
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { monitorResultKey, type MonitorResult } from '../../../src/machines/openstack/monitor/result.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import { getRunningContainerId, readSecretData, waitForCondition } from '../support/cluster.ts';
import { freezeContainer, thawContainer } from '../support/containers.ts';
import { listComponentPods, runControlPlaneSql, waitForStableReady } from '../support/disruption.ts';
import { requestThroughGateway, type OpenStackResource } from '../support/gateway.ts';
import { getObject, kubectl } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
} from '../support/minimal-control-plane.ts';
import { referenceDomain, type ReferenceCloud } from '../support/reference-cloud.ts';

const monitor = `${controlPlaneName}-monitor`;

const exec = (workload: string, ...command: string[]) => kubectl(['exec', '-n', namespace, workload, '--', ...command]);

/** Returns each check as `SERVICE CHECK STATUS [CAUSE]`, and each drift as `SERVICE REASON OBJECT`. */
async function readResult(): Promise<string[]> {
  const data = (await getObject(namespace, 'configmap', `${monitor}-result`))?.['data'] as Record<string, string>;
  const { checks = [], drift = [] } = JSON.parse(data[monitorResultKey] ?? '{}') as Partial<MonitorResult>;
  return [
    ...checks.map(({ service, name, status, cause = '' }) => `${service} ${name} ${status} ${cause}`.trim()),
    ...drift.map(({ service, reason, object }) => `${service} ${reason} ${object}`),
  ];
}

const referenceChecks = {
  barbican: 'catalog read write',
  cinder: 'catalog read write queue',
  glance: 'catalog read write',
  heat: 'catalog read write',
  horizon: 'read',
  keystone: 'login catalog read write',
  neutron: 'catalog read write ovn',
  nova: 'catalog read write queue',
  placement: 'catalog read write',
};

/** Waits until the checks of the reference cloud and `additional` pass. Each value lists the checks of a service. */
export async function expectPassingChecks(additional: Readonly<Record<string, string>> = {}): Promise<void> {
  const manila = (await getObject(namespace, 'manila', `${controlPlaneName}-manila`)) && {
    manila: 'catalog read write queue',
  };
  const passedChecks = Object.entries({ ...referenceChecks, ...manila, ...additional }).flatMap(([service, names]) =>
    names.split(' ').map((name) => `${service} ${name} Passed`),
  );
  const poll = async () => (await readResult()).toSorted();
  await expect.poll(poll, { timeout: 300_000, interval: 2000 }).toEqual(passedChecks.toSorted());
  await waitForCondition(namespace, controlPlaneRef, 'ChecksPassing', 120);
}

/** Fails if the control plane reports a failed check or is Degraded during `operation`, or before all checks pass again. */
export async function expectNoFalseAlarmDuring(operation: () => Promise<unknown>): Promise<void> {
  const alarms = new Set<string>();
  const watching = new AbortController();
  const watch = async (): Promise<void> => {
    for (; !watching.signal.aborted; await pause(2000)) {
      const controlPlane = await getObject(namespace, 'oscp', controlPlaneName);
      for (const [type, status] of Object.entries({ ChecksPassing: 'False', Degraded: 'True' })) {
        const condition = conditionOf(controlPlane, type);
        if (condition?.status === status) alarms.add(`${type}=${status}: ${condition.message}`);
      }
    }
  };
  const run = operation().then(() => expectPassingChecks());
  await Promise.all([run.finally(() => watching.abort()), watch()]);
  expect([...alarms]).toEqual([]);
}

/** With too few permissions, some APIs return empty lists. Each of these samples needs a non-empty one. */
export async function expectCloudMetrics(): Promise<void> {
  const script = 'exec 3<>/dev/tcp/127.0.0.1/9180; printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3';
  const patterns = [
    /^openstack_service_up\{service="nova",binary="nova-compute".*\} 1/m,
    /^openstack_service_up\{service="cinder",binary="cinder-volume".*\} 1/m,
    /^openstack_service_up\{service="neutron",binary="ovn-controller".*\} 1/m,
    /^openstack_capacity\{resource="VCPU"\} [1-9]/m,
    /^openstack_volume_pool_free_bytes\{.*\} [1-9]/m,
    /^openstack_instances\{status="error"\} /m,
    /^openstack_volumes\{status="error"\} /m,
    /^openstack_check_passed\{service="nova",check="write"\} 1/m,
  ];
  const listMissing = async () => {
    const metrics = await exec(`deployment/${monitor}`, 'bash', '-c', script);
    return patterns.filter((pattern) => !pattern.test(metrics));
  };
  // The first collection can precede the first report of a service. The next one follows after five minutes.
  await expect.poll(listMissing, { timeout: 480_000, interval: 5000 }).toEqual([]);
}

/** Sends requests that the access rules of the metrics credential do not list. */
export async function expectReadOnlyMetricsCredential(): Promise<void> {
  const { metrics: secret } = await readSecretData(namespace, `${monitor}-password`);
  const user = { name: 'openstack-monitor-metrics', domain: { id: 'default' } };
  const send = (method: string, path: string, options: { body?: object; headers?: Record<string, string> }) =>
    requestThroughGateway(method, `https://${path.replace('/', `.${referenceDomain}/`)}`, options);
  const logIn = (identity: object) => send('POST', 'keystone/v3/auth/tokens', { body: { auth: { identity } } });
  const { headers: response } = await logIn({
    methods: ['application_credential'],
    application_credential: { name: 'openstack-operator', user, secret },
  });
  const token = response.get('X-Subject-Token') ?? '';
  await send('GET', 'nova/v2.1/os-services', { headers: { 'X-Auth-Token': token } });

  // The requests have no body, because an API can reset the connection if it rejects a request without reading it.
  const requests = [
    ['POST', 'keystone/v3/users'],
    ['POST', 'nova/v2.1/flavors'],
    ['POST', 'neutron/v2.0/networks'],
    ['POST', 'cinder/v3/volumes'],
    ['POST', 'placement/resource_providers'],
    ['POST', 'glance/v2/images'],
    ['GET', 'barbican/v1/secrets'],
    ['GET', 'keystone/v3/credentials'],
  ] as const;
  for (const [method, path] of requests)
    await expect.soft(send(method, path, { headers: { 'X-Auth-Token': token } }), path).rejects.toThrow(/HTTP 40[13]/);
  await expect(logIn({ methods: ['password'], password: { user: { ...user, password: secret } } })).rejects.toThrow(
    '401',
  );
  // A token that is obtained with this token must not be less restricted.
  const withExchangedToken = logIn({ methods: ['token'], token: { id: token } }).then(({ headers }) =>
    send('GET', 'keystone/v3/credentials', { headers: { 'X-Auth-Token': headers.get('X-Subject-Token') ?? '' } }),
  );
  await expect(withExchangedToken).rejects.toThrow(/HTTP 40[134]/);
}

/** `inject` returns the repair, or nothing if the operator repairs the fault. */
interface SilentFault {
  /** A line of `readResult`. */
  readonly report: string;
  readonly inject: (cloud: ReferenceCloud) => Promise<(() => unknown) | undefined>;
}

const withUndo = (run: (argument: string) => Promise<unknown>, fault: string, repair: string) => async () => {
  await run(fault);
  return () => run(repair);
};

const freeze = (component: string) => async () => {
  const [pod = ''] = await listComponentPods(component);
  const container = (await getRunningContainerId(namespace, pod)) ?? '';
  freezeContainer(container);
  // A liveness probe may have replaced the container.
  return async () => (await getRunningContainerId(namespace, pod)) === container && thawContainer(container);
};

async function findID({ admin }: ReferenceCloud, query: string): Promise<string> {
  const [found] = await admin.json<OpenStackResource[]>('GET', `identity/${query}`);
  return found?.id ?? '';
}

const placementDatabase = `${controlPlaneName}_placement__placement`;
const barbicanTable = `${controlPlaneName}_barbican__barbican.secret_user_metadata`;

/** The faults of one group affect different checks, so they are injected together. */
export const silentFaults: Readonly<Record<string, readonly SilentFault[]>> = {
  'a read-only database': [
    {
      report: 'neutron write Failed DatabaseReadOnly',
      inject: withUndo(runControlPlaneSql, 'SET GLOBAL read_only = 1', 'SET GLOBAL read_only = 0'),
    },
  ],
  'a memory alarm of the broker, and a Placement database that rejects inserts': [
    {
      report: 'placement write Failed ServerError',
      inject: withUndo(
        runControlPlaneSql,
        `CREATE TRIGGER ${placementDatabase}.reject BEFORE INSERT ON ${placementDatabase}.traits FOR EACH ROW SIGNAL SQLSTATE '45000'`,
        `DROP TRIGGER ${placementDatabase}.reject`,
      ),
    },
    {
      report: 'nova queue Failed BrokerAlarm',
      inject: withUndo(
        (limit) => exec(`${controlPlaneName}-rabbitmq-0`, 'rabbitmqctl', 'set_vm_memory_high_watermark', limit),
        '0.0001',
        '0.6',
      ),
    },
  ],
  'stopped processes, a missing table and changes in Keystone': [
    { report: 'nova queue Failed ServicesDown', inject: freeze('nova conductor') },
    { report: 'heat read Failed Timeout', inject: freeze('heat engine') },
    {
      report: 'neutron ovn Failed OVNNotSynced',
      inject: withUndo(
        (verb) =>
          exec(`deployment/${controlPlaneName}-ovn-northd`, 'ovn-appctl', '-t', '/run/ovn/ovn-northd.ctl', verb),
        'pause',
        'resume',
      ),
    },
    {
      report: 'barbican write Failed ServerError',
      inject: withUndo(
        (names) => runControlPlaneSql(`RENAME TABLE ${names}`),
        `${barbicanTable} TO ${barbicanTable}_lost`,
        `${barbicanTable}_lost TO ${barbicanTable}`,
      ),
    },
    {
      report: 'placement read Failed AccountDisabled',
      inject: async (cloud) => {
        const path = `identity/users/${await findID(cloud, 'users?name=placement')}`;
        await cloud.admin.json('PATCH', path, { user: { enabled: false } });
        return async () => {
          expect(await cloud.admin.json('GET', path)).toMatchObject({ enabled: false });
          await cloud.admin.json('PATCH', path, { user: { enabled: true } });
        };
      },
    },
    {
      report: 'glance EndpointMissing public endpoint of image',
      inject: async (cloud) => {
        const query = `endpoints?interface=public&service_id=${await findID(cloud, 'services?type=image')}`;
        await cloud.admin.request('DELETE', `identity/endpoints/${await findID(cloud, query)}`);
        return undefined;
      },
    },
    {
      report: 'cinder EndpointChanged internal endpoint of block-storage',
      inject: async (cloud) => {
        const query = `endpoints?interface=internal&service_id=${await findID(cloud, 'services?type=block-storage')}`;
        const endpoint = { url: 'https://cinder.invalid/v3' };
        await cloud.admin.json('PATCH', `identity/endpoints/${await findID(cloud, query)}`, { endpoint });
        return undefined;
      },
    },
  ],
};

/** Expects a report of each fault within five minutes, and passing checks after the repairs. Prints the times. */
export async function expectFaultsReported(cloud: ReferenceCloud, faults: readonly SilentFault[]): Promise<void> {
  const repairs = [];
  let start = Date.now();
  const log = (event: string) => console.log(`${Math.round((Date.now() - start) / 1000)} s: ${event}`);
  try {
    for (const { inject } of faults) repairs.push(await inject(cloud));
    const missing = new Set(faults.map(({ report }) => report));
    const listMissing = async () => {
      for (const line of await readResult()) if (missing.delete(line)) log(line);
      return [...missing];
    };
    await expect.poll(listMissing, { timeout: 300_000, interval: 2000 }).toEqual([]);
    await waitForCondition(namespace, controlPlaneRef, 'ChecksPassing=False', 60);
  } finally {
    for (const repair of repairs) await repair?.();
  }
  start = Date.now();
  await expectPassingChecks();
  log('all checks pass after the repair');
  await waitForStableReady(300);
}
