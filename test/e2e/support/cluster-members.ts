import { applyObject, getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from './kubectl.ts';
import { keystoneImage } from './openstack.ts';

interface Status {
  readonly observedGeneration?: number;
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
}

const restrictedContainer = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
const restrictedPod = { runAsNonRoot: true, runAsUser: 42425, seccompProfile: { type: 'RuntimeDefault' } };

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
 * Runs `action` while the API server rejects the creation of these Pods of a StatefulSet. A member that is deleted
 * meanwhile stays absent, like one on a failed node.
 */
export async function withBlockedMembers(
  namespace: string,
  pods: readonly string[],
  action: () => Promise<unknown>,
): Promise<void> {
  const [apiVersion, name] = ['admissionregistration.k8s.io/v1', `block-members-${namespace}`];
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }];
  const expression = `request.namespace != '${namespace}' || !(object.metadata.name in ${JSON.stringify(pods)})`;
  const spec = { matchConstraints: { resourceRules }, validations: [{ expression }] };
  await applyObject({ apiVersion, kind: 'ValidatingAdmissionPolicy', metadata: { name }, spec });
  const binding = { policyName: name, validationActions: ['Deny'] };
  await applyObject({ apiVersion, kind: 'ValidatingAdmissionPolicyBinding', metadata: { name }, spec: binding });
  const container = { name: 'probe', image: keystoneImage, securityContext: restrictedContainer };
  const probe = { containers: [container], securityContext: restrictedPod };
  const pod = JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: pods[0], namespace }, spec: probe });
  const isBlocked = () =>
    kubectl(['create', '--dry-run=server', '-f', '-'], pod).then(
      () => false,
      (error: unknown) => String(error).includes(name),
    );
  try {
    await waitFor('the policy to apply', 30, isBlocked);
    await action();
  } finally {
    await kubectl(['delete', 'validatingadmissionpolicybinding,validatingadmissionpolicy', name]);
  }
  await waitFor('the policy to be removed', 30, async () => !(await isBlocked()));
  // A change of the StatefulSet ends the backoff of its controller.
  await kubectl(['annotate', '-n', namespace, 'statefulset', '--all', '--overwrite', `unblocked=${Date.now()}`]);
}

/** Deletes the PVCs and the Pods of these members, so that they start with empty volumes. */
export async function deleteMemberVolumes(namespace: string, ...pods: readonly string[]): Promise<void> {
  await kubectl(['delete', '-n', namespace, '--wait=false', ...pods.map((pod) => `pvc/data-${pod}`)]);
  await kubectl(['delete', '-n', namespace, ...pods.map((pod) => `pod/${pod}`)]);
}

/**
 * Starts a Pod named `client` that has the database and messaging libraries of the OpenStack services. The variable
 * `CA_FILE` has the path of the CA certificate of `server`, which is the name of a MariaDB or RabbitMQ resource.
 */
export async function startClientPod(namespace: string, server: string, env: readonly object[]): Promise<void> {
  const container = {
    name: 'client',
    image: keystoneImage,
    command: ['sleep', 'infinity'],
    env: [...env, { name: 'CA_FILE', value: '/etc/server/ca.crt' }],
    volumeMounts: [{ name: 'ca', mountPath: '/etc/server' }],
    securityContext: restrictedContainer,
  };
  const volumes = [{ name: 'ca', secret: { secretName: `${server}-tls`, items: [{ key: 'ca.crt', path: 'ca.crt' }] } }];
  await applyObject({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'client', namespace },
    spec: { containers: [container], volumes, securityContext: restrictedPod, terminationGracePeriodSeconds: 0 },
  });
  await kubectl(['wait', '-n', namespace, 'pod/client', '--for=condition=Ready', kubectlTimeoutFlag(90)]);
}

/** Runs a Python program in the client Pod and parses its output as JSON. */
export async function runPythonInClientPod<T>(namespace: string, program: string, ...args: string[]): Promise<T> {
  const python = ['/var/lib/kolla/venv/bin/python3', '-W', 'ignore', '-', ...args];
  const output = await kubectl(['exec', '-i', '-n', namespace, 'client', '--', ...python], program);
  return JSON.parse(output) as T;
}
