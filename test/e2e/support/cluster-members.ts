import { applyObject, getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from './kubectl.ts';
import { keystoneImage } from './openstack.ts';

interface Status {
  readonly observedGeneration?: number;
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
}

function isReady(status: unknown): boolean {
  const { conditions = [] } = (status ?? {}) as Status;
  return conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
}

/**
 * Waits until the resource (`kind/name`) is Ready for its current generation. It must have exactly `count` Pods, all
 * ready.
 */
export async function waitForReadyMembers(
  namespace: string,
  resource: string,
  count: number,
  component = 'server',
): Promise<void> {
  const [kind = '', name = ''] = resource.split('/');
  await waitFor(`${count} members of ${resource}`, 240, async () => {
    const found = await getObject(namespace, kind, name);
    const isObserved = (found?.['status'] as Status | undefined)?.observedGeneration === found?.metadata.generation;
    const pods = await listObjects(namespace, 'pods', '-l', `app.kubernetes.io/component=${component}`);
    const areAllPodsReady = pods.length === count && pods.every(({ status }) => isReady(status));
    return isObserved && isReady(found?.['status']) && areAllPodsReady;
  });
}

/**
 * Starts a Pod named `client` that has the database and messaging libraries of the OpenStack services. The variable
 * `CA_FILE` has the path of the CA certificate of `server`, which is the name of a MariaDB or RabbitMQ resource.
 */
export async function startClientPod(namespace: string, server: string, env: readonly object[]): Promise<void> {
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const container = {
    name: 'client',
    image: keystoneImage,
    command: ['sleep', 'infinity'],
    env: [...env, { name: 'CA_FILE', value: '/etc/server/ca.crt' }],
    volumeMounts: [{ name: 'ca', mountPath: '/etc/server' }],
    securityContext,
  };
  const volumes = [{ name: 'ca', secret: { secretName: `${server}-tls`, items: [{ key: 'ca.crt', path: 'ca.crt' }] } }];
  const restricted = { runAsNonRoot: true, runAsUser: 42425, seccompProfile: { type: 'RuntimeDefault' } };
  await applyObject({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'client', namespace },
    spec: { containers: [container], volumes, securityContext: restricted, terminationGracePeriodSeconds: 0 },
  });
  await kubectl(['wait', '-n', namespace, 'pod/client', '--for=condition=Ready', kubectlTimeoutFlag(90)]);
}

/** Runs a Python program in the client Pod and parses its output as JSON. */
export async function runPythonInClientPod<T>(namespace: string, program: string, ...args: string[]): Promise<T> {
  const python = ['/var/lib/kolla/venv/bin/python3', '-W', 'ignore', '-', ...args];
  const output = await kubectl(['exec', '-i', '-n', namespace, 'client', '--', ...python], program);
  return JSON.parse(output) as T;
}
