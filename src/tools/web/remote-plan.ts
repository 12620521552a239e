/** Plans manifests for a user who can neither read Secrets nor change the cloud (ADR 10). */
import { isApiError } from '../../kube/errors.ts';
import { Builtin, ofType, type KubeObject, type Pod } from '../../kube/object.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { readDigestKey, type ClusterCopy } from '../plan/cluster-copy.ts';
import { describeObject, type Change } from '../plan/manifests.ts';
import { getPlanPermissionType, withoutSecretContent, type RemotePlanRequest } from '../plan/remote-request.ts';
import { PlanError, type Plan } from '../plan/schema.ts';
import { describeIgnoredObjects, findCopiedType, isOwnResource, isPlanInput, isSecret } from '../plan/selection.ts';
import { HttpProblemError } from './api/problem.ts';
import type { ApiRequest } from './api/route.ts';
import { abortOnDisconnect, planOnCopy } from './preview.ts';
import { parseResultMessage } from '../../kube/result-message.ts';

type Caller = Pick<ApiRequest, 'context' | 'authorizer' | 'params'>;

/** @throws HttpProblemError 400 for an invalid namespace, and 403 if the user lacks the permission. */
export async function authorizePlan({ context, authorizer, params: { namespace = '' } }: Caller): Promise<void> {
  if (!/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(namespace))
    throw new HttpProblemError(400, 'Bad request', 'The namespace must be a DNS label, such as openstack.');
  const operator = getOperatorOf(context.view.kinds);
  if (await authorizer.canList(getPlanPermissionType(operator), namespace)) return;
  throw new HttpProblemError(
    403,
    'Forbidden',
    `You need permission to list plans.${operator.group} in the namespace ${namespace}. Bind the ClusterRole ${operator.name}-planner there.`,
  );
}

/**
 * Returns a plan that does not depend on whether any part of the request equals a Secret value. Never search its text
 * for Secret values, because a masked value would confirm a guess.
 *
 * @throws `PlanError` if no plan is possible, and a 503 `HttpProblemError` while another plan runs.
 */
export async function planManifests(caller: ApiRequest, body: RemotePlanRequest): Promise<Plan> {
  const { context, params, request } = caller;
  const { view } = context;
  const { namespace = '' } = params;
  const signal = abortOnDisconnect(request);
  const permitted: KubeObject[] = [];
  for (const object of body.objects) if (await canSubmit(caller, object)) permitted.push(object);
  const objects = permitted.map(withoutSecretContent);
  const secrets = body.delete ? [] : objects.filter(isSecret);
  const changes = objects
    .filter((object) => !secrets.includes(object))
    .map((object): Change => ({ verb: body.delete ? 'delete' : 'apply', object }));

  const plan = await planOnCopy(context, namespace, signal, async (copy) => ({
    copy: { ...(await protectSecrets(caller, copy)), assumedSecrets: secrets.map(({ metadata }) => metadata.name) },
    changes,
    target: { serverSide: body.serverSide },
  })).catch((error: unknown) => {
    if (!isApiError(error, 'Forbidden')) throw error;
    throw new PlanError(`The operator may not read the namespace ${namespace}. Select the operator that manages it.`);
  });
  const ignored = body.objects.filter((object) => !permitted.includes(object));
  const uncompared = `The plan does not compare the content of ${secrets.map(describeObject).join(', ')}. A changed value can run Jobs and restart Pods.`;
  return {
    ...plan,
    files: [],
    assumptions: [...plan.assumptions, 'The manifests pass the admission policies, and have no field conflicts.'],
    warnings: [...describeIgnoredObjects(view.kinds, ignored), ...(secrets.length > 0 ? [uncompared] : [])].concat(
      plan.warnings,
    ),
  };
}

/** A plan shows the old values of the fields that it changes, so other applications' objects need more permission. */
async function canSubmit({ context, authorizer, params }: Caller, object: KubeObject): Promise<boolean> {
  const { kinds } = context.view;
  const { namespace = '' } = params;
  if (!isPlanInput(kinds, namespace, object)) return false;
  // The simulation would replace a deleted digest key with a predictable one.
  if (isSecret(object)) return object.metadata.name !== getOperatorOf(kinds).digestKeySecret;
  const type = findCopiedType(kinds, object);
  if (isOwnResource(kinds, object) || type === Builtin.Namespace || type === Builtin.StorageClass) return true;
  return type !== undefined && authorizer.canList(type, type.namespaced ? namespace : '');
}

async function protectSecrets({ context: { view } }: Caller, copy: ClusterCopy): Promise<ClusterCopy> {
  // With a predictable key, a user could submit the digest of a guess. A copy without a cloud does not have the real key.
  const key = await readDigestKey(view.environment.client, view.kinds, copy.operatorNamespace);
  const others = copy.objects.filter(({ metadata }) => metadata.uid !== key.metadata.uid);
  // The message of a simulated Pod can repeat the request, so a mask would confirm a guess.
  return { ...copy, objects: [...others.map(withoutFailureLogs), key], hasPublicPodMessages: true };
}

type ContainerStatus = NonNullable<NonNullable<Pod['status']>['containerStatuses']>[number];

/** Removes each message that a status could quote, because it can contain a password. The result of a Job stays. */
function withoutFailureLogs(object: KubeObject): KubeObject {
  const { status } = ofType(Builtin.Pod, object) ?? {};
  if (status === undefined) return object;
  const isJob = object.metadata.ownerReferences?.[0]?.kind === 'Job';
  const message = 'The plan omits the log. Use kubectl logs or kubectl describe to read it';
  const omitLog = (state: ContainerStatus['state'] = {}) => {
    const { waiting, terminated } = state;
    if (waiting?.message !== undefined) return { waiting: { ...waiting, message } };
    if (terminated?.message === undefined) return state;
    const result = parseResultMessage(terminated.message);
    if (result !== undefined) return { terminated: { ...terminated, message: JSON.stringify({ ...result, message }) } };
    return isJob && terminated.exitCode === 0 ? state : { terminated: { ...terminated, message } };
  };
  const omitLogs = (containers: readonly ContainerStatus[] = []) =>
    containers.map((each) => ({ ...each, state: omitLog(each.state), lastState: omitLog(each.lastState) }));
  const [containerStatuses, initContainerStatuses] = [status.containerStatuses, status.initContainerStatuses].map(
    omitLogs,
  );
  return { ...object, status: { ...status, containerStatuses, initContainerStatuses } };
}
