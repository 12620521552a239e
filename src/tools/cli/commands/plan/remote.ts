/** Lets the operator compute a plan, for a user without access to Secrets. */
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { sleep } from '../../../../kube/clock.ts';
import { isObject } from '../../../../kube/difference.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { getOperatorOf } from '../../../../machines/engine/operator-definition.ts';
import { maxRequestBytes, withoutSecretContent, type RemotePlanRequest } from '../../../plan/remote-request.ts';
import { Plan } from '../../../plan/schema.ts';
import { describeIgnoredObjects, isPlanInput } from '../../../plan/selection.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { CommandError, type CommandContext } from '../../command.ts';
import { connectToOperator, type ConnectionFlags } from '../ui/connection.ts';
import { requestUpstream, type Upstream } from '../ui/proxy.ts';
import { selectIdentity, type SignInFlags } from '../ui/token.ts';

export type RemoteFlags = ConnectionFlags & Omit<SignInFlags, 'yes'>;

/** The operator computes one plan at a time, so concurrent CI jobs wait for each other. */
const busyRetry = { intervalMs: 5000, limitMs: 15 * 60_000 };

/** @throws CommandError if the operator is unreachable, or rejects the request. */
export async function requestRemotePlan(
  context: CommandContext & { readonly namespace: string },
  request: RemotePlanRequest,
  flags: RemoteFlags,
): Promise<Plan> {
  const { cli, namespace } = context;
  if (!flags.ownToken && flags.serviceAccount === undefined)
    throw new UsageError('--remote sends a token to the operator. Add --own-token or --service-account.');
  const isSent = (object: KubeObject): boolean => isPlanInput(cli.kinds, namespace, object);
  const body = JSON.stringify({ ...request, objects: request.objects.filter(isSent).map(withoutSecretContent) });
  if (Buffer.byteLength(body) > maxRequestBytes)
    throw new UsageError(
      `The objects of the namespace ${namespace} exceed the limit of ${maxRequestBytes / 1024} KiB for --remote. Omit the manifests of other applications.`,
    );
  const { getToken } = await selectIdentity(context, { ...flags, yes: false });
  const upstream = { getToken, connect: () => connectToStandby(context, flags) };

  const deadline = cli.clock.monotonic() + busyRetry.limitMs;
  let response = await post(upstream, namespace, body);
  while (response.status === 503 && cli.clock.monotonic() < deadline) {
    await sleep(cli.clock, busyRetry.intervalMs);
    response = await post(upstream, namespace, body);
  }
  const { status, result } = response;
  if (status !== 200 && status !== 404)
    throw new CommandError(
      isObject(result) ? String(result['detail']) : `The operator returned HTTP status ${status}.`,
    );
  const { data: plan } = Plan.safeParse(result);
  if (plan === undefined)
    throw new CommandError('The operator did not return a valid plan. Use the plugin in the version of the operator.');
  const ignored = request.objects.filter((object) => !isSent(object));
  return { ...plan, warnings: [...describeIgnoredObjects(cli.kinds, ignored), ...plan.warnings] };
}

async function post(upstream: Upstream, namespace: string, body: string) {
  const path = `/api/v1/plans/${encodeURIComponent(namespace)}`;
  const options = { method: 'POST', path, headers: { 'Content-Type': 'application/json' } };
  try {
    const response = await requestUpstream(upstream, options, Readable.from([body]));
    const isJson = response.headers['content-type']?.includes('json') === true;
    return { status: response.statusCode, result: isJson ? await json(response) : void response.destroy() };
  } catch (error) {
    if (!['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    throw new CommandError(
      'The operator closed the connection. Check your permission to plan, and its flag --web-port.',
    );
  }
}

/** Prefers a replica that does not hold the Lease, so that the plan does not compete with reconciliation. */
async function connectToStandby(context: CommandContext, flags: ConnectionFlags) {
  const { name } = getOperatorOf(context.cli.kinds);
  const ref = { namespace: flags.operatorNamespace ?? name, name };
  const lease = await ignoreApiError(context.client.get(Builtin.Lease, ref), 'NotFound', 'Forbidden');
  return connectToOperator(context, flags, ({ metadata }) => !lease?.spec?.holderIdentity?.startsWith(metadata.name));
}
