/** Checks the Pod Security level of the namespace, and submits the Pods of a cloud to the API server in a dry run. */
import type { KubeClient } from '../../../../kube/client.ts';
import { ignoreApiError, isApiError } from '../../../../kube/errors.ts';
import { asWorkload, Builtin, refOf, type KubeObject, type Workload } from '../../../../kube/object.ts';
import { KubernetesLabel } from '../../../../machines/engine/annotations.ts';
import { isCreateAllowed } from './installation.ts';
import { isHypervisorRequired } from './node-requirements.ts';
import { failed, formatNames, orPassed, unknown, warning, type Finding } from './result.ts';

const levelLabel = KubernetesLabel.podSecurity;
const podName = 'openstack-preflight';

export async function checkAdmission(
  client: KubeClient,
  namespace: string,
  objects: readonly KubeObject[],
): Promise<readonly Finding[]> {
  const live = await ignoreApiError(client.get(Builtin.Namespace, { name: namespace }), 'NotFound');
  const needsPrivileges = isHypervisorRequired(objects);
  if (live === undefined) {
    const label = needsPrivileges ? ` with the label ${levelLabel}=privileged` : '';
    return [
      warning(
        `Namespace/${namespace} does not exist, so the admission of Pods was not tested.`,
        `Create the namespace${label}, and run the command again.`,
      ),
    ];
  }
  const level = live.metadata.labels?.[levelLabel] ?? 'not set';
  const summary = `The Pod Security level of Namespace/${namespace} is ${level}`;
  if (needsPrivileges && level !== 'privileged')
    return [
      failed(
        `${summary}, but compute nodes need privileged Pods.`,
        `Run 'kubectl label --overwrite namespace ${namespace} ${levelLabel}=privileged', and install the operator with clouds.allowPrivileged=true.`,
      ),
    ];
  if (!(await isCreateAllowed(client, 'pods', namespace)))
    return [
      unknown(
        `${summary}. You cannot create Pods there, so their admission was not tested.`,
        'Run the command as a user who can create Pods.',
      ),
    ];

  const workloads = objects
    .flatMap((object) => asWorkload(object) ?? [])
    .filter(({ kind }) => kind !== 'DaemonSet' || needsPrivileges);
  const rejections = (await Promise.all(workloads.map((workload) => submitPod(client, workload)))).flat();
  const problems = [...Map.groupBy(rejections, ({ message }) => message)].map(([message, group]) =>
    // The Pods of an existing workload already count toward a quota, which may have no room for one more.
    (group.every(({ exists }) => exists) ? warning : failed)(
      `The API server rejects new Pods of ${formatNames(group.map(({ name }) => name))}: ${message}`,
      'Change the manifest to comply, or change the policy, quota or other object that the message names.',
    ),
  );
  return orPassed(problems, `${summary}, and the API server admits a Pod of each workload.`);
}

/** Returns the rejection of a workload's Pod, or an empty list. */
async function submitPod(client: KubeClient, workload: Workload) {
  const { name, namespace = '' } = workload.metadata;
  const { metadata, spec } = workload.spec?.template ?? {};
  const claims = (workload.kind === 'StatefulSet' && workload.spec?.volumeClaimTemplates) || [];
  const claimVolumes = claims.map((claim) => ({
    name: claim.metadata?.name,
    persistentVolumeClaim: { claimName: name },
  }));
  // The API server rejects a Pod whose ServiceAccount does not exist, and the operator has not created it yet.
  const { serviceAccountName: _, serviceAccount: __, ...podSpec } = { ...spec };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: podName, namespace, labels: metadata?.labels ?? {}, annotations: metadata?.annotations ?? {} },
    spec: { ...podSpec, volumes: [...(spec?.volumes ?? []), ...claimVolumes] },
  };
  try {
    await client.create(Builtin.Pod, pod, { dryRun: true });
    return [];
  } catch (error) {
    // An unreachable admission webhook causes a server error.
    if (!isApiError(error, 'Forbidden', 'Invalid', 'BadRequest', 'ServerError')) throw error;
    const live = await ignoreApiError(client.get<Workload>(Builtin[workload.kind], refOf(workload)), 'NotFound');
    return [
      { name, message: error.message.replace(`create pods ${namespace}/${podName}: `, ''), exists: live !== undefined },
    ];
  }
}
