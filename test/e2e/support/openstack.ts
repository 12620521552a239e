import { randomUUID } from 'node:crypto';
import type { V1PodStatus } from '@kubernetes/client-node';
import { adminClientPodSpec } from '../../../src/tools/cli/commands/verify/admin-pod.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import { applyObject, getObject, kubectl, waitFor } from './kubectl.ts';
import { shouldClientsUseTls } from '../../../src/machines/openstack/tls/api-tls.ts';

/** Whether a Pod succeeded, and its log. */
export interface PodRunResult {
  readonly ok: boolean;
  readonly text: string;
}

interface OpenStackClientOptions {
  /** The admin password. Defaults to the password in Keystone's Secret. */
  readonly password?: string | undefined;
  /** Name of the Keystone resource to authenticate with. Defaults to `keystone`. */
  readonly keystone?: string;
  /** Image of the client Pod. Defaults to the Keystone image. */
  readonly image?: string;
  /** Set if Keystone must be called over TLS. */
  readonly tls?: { readonly mode: 'Required' };
}

/**
 * Runs a bash script in a restricted Pod with a Kolla image. The `OS_*` environment variables hold the admin
 * credentials.
 */
export async function runOpenStackScript(
  namespace: string,
  script: string,
  options: OpenStackClientOptions = {},
): Promise<PodRunResult> {
  const name = `ask-${randomUUID().slice(0, 8)}`;
  const tlsOptions = await detectKeystoneTls(namespace, options.keystone);
  return runPodToCompletion(
    openStackClientPod(namespace, name, ['bash', '-ec', script], { ...tlsOptions, ...options }),
  );
}

/** Returns the client option `tls` if the clients of this Keystone use TLS. */
export async function detectKeystoneTls(
  namespace: string,
  keystone = 'keystone',
): Promise<Pick<OpenStackClientOptions, 'tls'>> {
  const resource = await getObject(namespace, 'keystone', keystone);
  return shouldClientsUseTls(resource?.['spec'] ?? {}) ? { tls: { mode: 'Required' } } : {};
}

/**
 * Creates a Pod, waits until it terminates, and deletes it. Python warnings are suppressed to keep them out of the log.
 */
export async function runPodToCompletion(pod: KubeObject): Promise<PodRunResult> {
  const { name, namespace = '' } = pod.metadata;
  const spec = pod['spec'] as { containers: { env?: object[] }[] };
  const containers = spec.containers.map((container) => ({
    ...container,
    env: [...(container.env ?? []), { name: 'PYTHONWARNINGS', value: 'ignore' }],
  }));
  await applyObject({ ...pod, spec: { ...spec, containers } });
  let status: V1PodStatus | undefined;
  const hasTerminated = async (): Promise<boolean> => {
    status = (await getObject(namespace, 'pod', name))?.['status'] as V1PodStatus | undefined;
    return ['Succeeded', 'Failed'].includes(status?.phase ?? '');
  };
  const readLog = () => kubectl(['logs', '-n', namespace, name]);
  // Each poll starts a kubectl process, which competes with the Pod for the CPU.
  await waitFor(`Pod/${name} to terminate`, 90, hasTerminated, 1000).catch(async (cause: unknown) => {
    const state = JSON.stringify(status?.containerStatuses?.[0]?.state ?? status?.conditions);
    throw new Error(`Pod/${name} did not terminate. State: ${state}. Log: ${await readLog().catch(String)}`, { cause });
  });
  const text = await readLog();
  await kubectl(['delete', 'pod', '-n', namespace, name, '--wait=false']);
  return { ok: status?.phase === 'Succeeded', text };
}

/** Returns a token from `openstack token issue`. Throws if the command fails. */
export async function issueAdminToken(namespace: string): Promise<string> {
  const { ok, text } = await runOpenStackScript(namespace, 'openstack token issue -f value -c id');
  if (!ok) throw new Error(`no token: ${text}`);
  return text.trim();
}

export const keystoneImage = `quay.io/openstack.kolla/keystone:${defaultRelease}-ubuntu-noble`;

/** Returns the manifest of a Pod that runs `command` with the credentials of the OpenStack admin user. */
export function openStackClientPod(
  namespace: string,
  name: string,
  command: readonly string[],
  { password, keystone = 'keystone', image = keystoneImage, tls }: OpenStackClientOptions,
): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, labels: { test: 'openstack-client' } },
    spec: adminClientPodSpec(
      { keystone, namespace, tls, password: password ?? { secret: `${keystone}-admin-password`, key: 'password' } },
      { name: 'openstack', image, command: [...command], env: { OS_IDENTITY_API_VERSION: '3' } },
    ),
  };
}
