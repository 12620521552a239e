import { ignoreApiError } from '../../../../kube/errors.ts';
import { apiVersionOf, Builtin, type ResourceType } from '../../../../kube/object.ts';
import { CommandError, requireConfirmation, type CommandContext } from '../../command.ts';
import { loadResources } from '../../resources.ts';

export interface SignInFlags {
  readonly serviceAccount?: string;
  readonly ownToken?: true;
  readonly yes: boolean;
}

export const viewerAccount = 'web-viewer';
/** The shortest lifetime that the API server accepts. */
const tokenLifetimeMs = 600_000;
const ownTokenHint = 'To send the token of your kubeconfig to the operator instead, use --own-token.';

/**
 * Selects the identity for the web UI, and returns its description and a function that returns a current token. The
 * default is a ServiceAccount, because a compromised operator could act with all permissions of the user's own token.
 */
export async function selectIdentity(
  context: CommandContext,
  { serviceAccount, ownToken, yes }: SignInFlags,
): Promise<{ description: string; getToken: () => Promise<string> }> {
  const { cli, namespace = '', kubectlFlags } = context;
  if (ownToken) {
    if ((await cli.getBearerToken()) === undefined)
      throw new CommandError('Your kubeconfig has no token. Omit --own-token to sign in as a ServiceAccount.');
    return { description: 'the user of your kubeconfig', getToken: async () => (await cli.getBearerToken()) ?? '' };
  }
  const name = serviceAccount ?? viewerAccount;
  if (name === viewerAccount) await ensureViewerAccount(context, yes);
  let cached = { token: '', renewAt: -Infinity };
  const getToken = async (): Promise<string> => {
    if (cli.clock.now() < cached.renewAt) return cached.token;
    const args = ['create', 'token', name, '-n', namespace, `--duration=${tokenLifetimeMs / 1000}s`];
    const output = await cli.captureKubectl([...kubectlFlags, ...args]);
    const token = /^eyJ[\w.-]+$/m.exec(output)?.[0];
    if (token === undefined)
      throw new CommandError(`Cannot create a token for ServiceAccount/${name}: ${output.trim()}\n${ownTokenHint}`);
    cached = { token, renewAt: cli.clock.now() + tokenLifetimeMs / 2 };
    return token;
  };
  return { description: `ServiceAccount ${namespace}/${name}`, getToken };
}

/** Creates the account unless its RoleBinding also exists. RBAC rejects a binding that exceeds the user's permissions. */
async function ensureViewerAccount(context: CommandContext, isConfirmed: boolean): Promise<void> {
  const { cli, client, namespace = '' } = context;
  const metadata = { namespace, name: viewerAccount };
  const isMissing = (type: ResourceType) =>
    ignoreApiError(
      ignoreApiError(client.get(type, metadata), 'NotFound').then((live) => !live),
      'Forbidden',
    );
  if (!(await isMissing(Builtin.ServiceAccount)) && !(await isMissing(Builtin.RoleBinding))) return;
  // Fails if the namespace has nothing to view.
  await loadResources(context, 'text');
  cli.print(
    `Signing in needs a token. The command can create ServiceAccount/${viewerAccount} with the role view in namespace ${namespace}, and reuse it later. ${ownTokenHint}\n`,
  );
  await requireConfirmation(cli, isConfirmed, 'Create the ServiceAccount and its RoleBinding?');
  const create = (type: ResourceType, fields: object) =>
    ignoreApiError(
      client.create(type, { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...fields }),
      'AlreadyExists',
    );
  await create(Builtin.RoleBinding, {
    roleRef: { apiGroup: Builtin.RoleBinding.group, kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  });
  await create(Builtin.ServiceAccount, { automountServiceAccountToken: false });
}
