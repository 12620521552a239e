import { randomUUID } from 'node:crypto';
import { adminClientPodSpec } from '../../../src/cli/commands/verify/admin-pod.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { defaultRelease } from '../../../src/machines/parts/data/releases.ts';
import { applyObject, getObject, kubectl, waitFor } from './kubectl.ts';

/** How one run of the client ended, and what it wrote. */
export interface PodRunResult {
  readonly ok: boolean;
  readonly text: string;
}

interface OpenStackClientOptions {
  /** The admin password; the one in its Secret unless said. */
  readonly password?: string | undefined;
  /** The Keystone that is asked; `keystone` unless said. */
  readonly keystone?: string;
  /** The image it runs in; that of Keystone unless said. */
  readonly image?: string;
  /** Where Keystone is called by TLS. */
  readonly tls?: { readonly mode: 'Required' };
}

/**
 * Runs a script in a Pod of the cloud's namespace, as a user would: Kolla's image, under `restricted`, environment
 * `OS_*`.
 */
export async function runOpenStackScript(
  namespace: string,
  script: string,
  options: OpenStackClientOptions = {},
): Promise<PodRunResult> {
  const name = `ask-${randomUUID().slice(0, 8)}`;
  return runPodToCompletion(openStackClientPod(namespace, name, ['bash', '-ec', script], options));
}

/** Makes a Pod, waits until it has ended, and takes it away. What Python's libraries say of each other is no answer. */
export async function runPodToCompletion(pod: KubeObject): Promise<PodRunResult> {
  const { name, namespace = '' } = pod.metadata;
  const spec = pod['spec'] as { containers: { env?: object[] }[] };
  const containers = spec.containers.map((container) => ({
    ...container,
    env: [...(container.env ?? []), { name: 'PYTHONWARNINGS', value: 'ignore' }],
  }));
  await applyObject({ ...pod, spec: { ...spec, containers } });
  const phase = await waitFor(`Pod/${name} to end`, 90, async () => {
    const status = (await getObject(namespace, 'pod', name))?.['status'] as { phase?: string } | undefined;
    return ['Succeeded', 'Failed'].includes(status?.phase ?? '') && status?.phase;
  });
  const text = await kubectl(['logs', '-n', namespace, name]);
  await kubectl(['delete', 'pod', '-n', namespace, name, '--wait=false']);
  return { ok: phase === 'Succeeded', text };
}

/** The token that `openstack token issue` gives; throws when it gives none. */
export async function issueAdminToken(namespace: string): Promise<string> {
  const { ok, text } = await runOpenStackScript(namespace, 'openstack token issue -f value -c id');
  if (!ok) throw new Error(`no token: ${text}`);
  return text.trim();
}

export const keystoneImage = `quay.io/openstack.kolla/keystone:${defaultRelease}-ubuntu-noble`;

/** A Pod of Kolla's image that is the user admin. */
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
