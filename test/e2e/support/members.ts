import { apply, get, kubectl, list, until, within } from './kubectl.ts';
import { keystoneImage } from './openstack.ts';

interface Status {
  readonly observedGeneration?: number;
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
}

function isReady(status: unknown): boolean {
  const { conditions = [] } = (status ?? {}) as Status;
  return conditions.some((each) => each.type === 'Ready' && each.status === 'True');
}

/** The resource (`kind/name`) says so of what is wanted now, and so many of its servers answer. */
export async function settled(namespace: string, resource: string, count: number, component = 'server'): Promise<void> {
  const [kind = '', name = ''] = resource.split('/');
  await until(`${count} members of ${resource}`, 240, async () => {
    const found = await get(namespace, kind, name);
    const isSeen = (found?.['status'] as Status | undefined)?.observedGeneration === found?.metadata.generation;
    const pods = await list(namespace, 'pods', '-l', `app.kubernetes.io/component=${component}`);
    const areAll = pods.length === count && pods.every(({ status }) => isReady(status));
    return isSeen && isReady(found?.['status']) && areAll;
  });
}

/** A Pod with the libraries by which OpenStack's services speak to databases and brokers. */
export async function clientPod(namespace: string, env: readonly object[]): Promise<void> {
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const container = { name: 'client', image: keystoneImage, command: ['sleep', 'infinity'], env, securityContext };
  const restricted = { runAsNonRoot: true, runAsUser: 42425, seccompProfile: { type: 'RuntimeDefault' } };
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'client', namespace },
    spec: { containers: [container], securityContext: restricted, terminationGracePeriodSeconds: 0 },
  });
  await kubectl(['wait', '-n', namespace, 'pod/client', '--for=condition=Ready', within(90)]);
}

/** What a program in Python says there, as JSON. */
export async function run<T>(namespace: string, program: string, ...args: string[]): Promise<T> {
  const python = ['/var/lib/kolla/venv/bin/python3', '-W', 'ignore', '-', ...args];
  const said = await kubectl(['exec', '-i', '-n', namespace, 'client', '--', ...python], program);
  return JSON.parse(said) as T;
}
