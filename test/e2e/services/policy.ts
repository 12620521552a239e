/** Policy overrides and `extraConfig` with the real services. */
import { afterAll, describe, expect, it } from 'vitest';
import { conditionOf } from '../../support/test-cluster.ts';
import { api, cloudName, controlPlane, namespace } from '../guest/cloud.ts';
import { getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { patchCloud } from './cloud.ts';

type ServiceFields = { readonly policyOverrides?: object | null; readonly extraConfig?: object[] | null };

const getService = (service: string) => getObject(namespace, service, `${cloudName}-${service}`);
const readSection = (service: string) =>
  kubectl(['get', '-n', namespace, controlPlane, '-o', `jsonpath={.spec.${service}}`]);

/** Changes a section of the control plane, and returns the service's Ready condition once it is true or has `reason`. */
async function changeService(service: string, fields: ServiceFields, reason?: string) {
  const previous = await getService(service);
  const section = await readSection(service);
  await patchCloud({ [service]: fields });
  if ((await readSection(service)) === section) return conditionOf(previous, 'Ready');
  return waitFor(`${service} to report ${reason ?? 'Ready'}`, 420, async () => {
    const current = await getService(service);
    const ready = conditionOf(current, 'Ready');
    const isCurrent =
      current?.metadata.generation !== previous?.metadata.generation &&
      ready?.observedGeneration === current?.metadata.generation;
    return isCurrent && (reason === undefined ? ready?.status === 'True' : ready?.reason === reason) && ready;
  });
}

/** Returns the Pods of a service's workloads by component. Terminating Pods are omitted. */
async function listPods(service: string): Promise<Record<string, string>> {
  const pods = await listObjects(
    namespace,
    'pods',
    '-l',
    `app.kubernetes.io/instance=${cloudName}-${service},!job-name`,
  );
  const running = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return Object.fromEntries(
    running.map(({ metadata }) => [metadata.labels?.['app.kubernetes.io/component'], metadata.name]),
  );
}

async function listRestartedComponents(service: string, fields: ServiceFields): Promise<string[]> {
  const before = await listPods(service);
  await changeService(service, fields);
  const after = await listPods(service);
  return Object.keys(after)
    .filter((component) => after[component] !== before[component])
    .sort();
}

/** Returns the HTTP status of a GET request by the admin user. */
function statusOf(...[service, path]: [Parameters<typeof api>[0], string]): Promise<number> {
  return api(service, 'GET', path).then(
    () => 200,
    (error: Error) => Number(/HTTP (\d+)/.exec(error.message)?.[1]),
  );
}

/** One request for each service, and the rule that authorizes it. No other test needs these requests. */
const requests = [
  { service: 'keystone', type: 'identity', path: '/policies', rule: 'identity:list_policies' },
  { service: 'glance', type: 'image', path: '/tasks', rule: 'tasks_api_access' },
  { service: 'neutron', type: 'network', path: '/quotas', rule: 'get_quota' },
  {
    service: 'cinder',
    type: 'volume',
    path: '/scheduler-stats/get_pools',
    rule: 'scheduler_extension:scheduler_stats:get_pools',
  },
  {
    service: 'nova',
    type: 'compute',
    path: '/os-instance_usage_audit_log',
    rule: 'os_compute_api:os-instance-usage-audit-log:list',
  },
] as const;

/** Returns overrides that require a role which the admin user does not have. */
const denying = (rule: string) => ({ [rule]: 'rule:auditor', auditor: 'role:auditor' });

describe('Policy overrides', () => {
  afterAll(async () => {
    for (const { service } of requests) await changeService(service, { policyOverrides: null });
  });

  it.each(requests)('change what $service allows', async ({ service, type, path, rule }) => {
    expect(await statusOf(type, path)).toBe(200);
    await changeService(service, { policyOverrides: denying(rule) });
    await waitFor(`${service} to deny the request`, 60, async () => (await statusOf(type, path)) === 403);
  });

  it('name an invalid rule, and the Pods keep the previous policy even if they restart', async () => {
    const { service, type, path, rule } = requests[4];
    await changeService(service, { policyOverrides: denying(rule) });
    const pods = await listPods(service);
    const policyOverrides = {
      [rule]: '@',
      'os_compute_api:servers:index': 'role:reader or',
      'os_compute_api:servers:shwo': '@',
    };
    const ready = await changeService(service, { policyOverrides }, 'PolicyInvalid');
    expect(ready?.message).toContain("'os_compute_api:servers:index'");
    expect(ready?.message).toContain("'os_compute_api:servers:shwo'");
    expect(conditionOf(await getService(service), 'Available')?.status).toBe('True');
    expect(await listPods(service)).toEqual(pods);
    expect([await statusOf(type, path), await statusOf(type, '/servers')]).toEqual([403, 200]);

    const deployment = ['-n', namespace, `deployment/${cloudName}-${service}-api`];
    await kubectl(['rollout', 'restart', ...deployment]);
    await kubectl(['rollout', 'status', ...deployment, kubectlTimeoutFlag(300)]);
    expect((await listPods(service))['api']).not.toBe(pods['api']);
    expect([await statusOf(type, path), await statusOf(type, '/servers')]).toEqual([403, 200]);

    await changeService(service, { policyOverrides: null });
    await waitFor('the default policy', 60, async () => (await statusOf(type, path)) === 200);
  });

  it('reach nova-compute only if it evaluates one of the rules', async () => {
    const policyOverrides = { 'network:attach_external_network': 'role:admin or role:auditor' };
    await changeService('nova', { policyOverrides: denying(requests[4].rule) });
    expect(await listRestartedComponents('nova', { policyOverrides })).toEqual(['api', 'compute-node']);
    const pod = (await listPods('nova'))['compute-node'] ?? '';
    const file = await kubectl([
      'exec',
      '-n',
      namespace,
      pod,
      '-c',
      'nova-compute',
      '--',
      'cat',
      '/etc/nova/policy.yaml',
    ]);
    expect(file).toContain('role:admin or role:auditor');
  });
});

describe('extraConfig', () => {
  afterAll(async () => {
    await patchCloud({ nova: { extraConfig: null }, neutron: { extraConfig: null } });
  });

  it('restarts only the components that read an option', async () => {
    const extraConfig = [
      { file: 'nova.conf', section: 'filter_scheduler', key: 'host_subset_size', value: '2' },
      { file: 'nova.conf', section: 'quota', key: 'key_pairs', value: '77', components: ['api'] },
    ];
    expect(await listRestartedComponents('nova', { extraConfig })).toEqual(['api', 'scheduler']);
    await waitFor('the new quota', 60, async () => {
      const result = await api<{ quota_class_set: { key_pairs: number } }>(
        'compute',
        'GET',
        '/os-quota-class-sets/default',
      );
      return result.quota_class_set.key_pairs === 77;
    });
  });

  it('accepts 128 options', async () => {
    const option = (section: string, key: string) => ({
      file: 'neutron.conf',
      section,
      key,
      value: '77',
      components: ['server'],
    });
    const extraConfig = [
      ...Array.from({ length: 127 }, (_, index) => option('site', `option_${index}`)),
      option('quotas', 'quota_router'),
    ];
    expect(await listRestartedComponents('neutron', { extraConfig })).toEqual(['server']);
    await waitFor('the new quota', 60, async () => {
      const { quota } = await api<{ quota: { router: number } }>('network', 'GET', '/quotas/default/default');
      return quota.router === 77;
    });
  });
});
