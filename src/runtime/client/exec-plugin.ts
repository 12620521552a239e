/**
 * Runs an exec credential plugin, as `plugin/pkg/client/auth/exec` of client-go does. The runner of
 * @kubernetes/client-node hides prompts, passes no request, and keeps a rejected token.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { isatty } from 'node:tty';
import { KubeConfig } from '@kubernetes/client-node';
import { checkExecCredentialPluginPolicy } from '@kubernetes/client-node/dist/exec_credential_policy.js';
import * as z from 'zod';
import { ApiError } from '../../kube/errors.ts';
import { parseJson } from '../../machines/engine/checkpoint.ts';
import type { ClusterEntry, ExecEntry } from './kubeconfig-files.ts';

export interface PluginCredential {
  readonly token: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  /** In milliseconds since the epoch, or Infinity. */
  readonly expiresAt: number;
}

const field = z.string().nullish();
const responseSchema = z.object({
  apiVersion: field,
  status: z.object({
    token: field,
    clientCertificateData: field,
    clientKeyData: field,
    expirationTimestamp: z.iso.datetime({ offset: true }).nullish(),
  }),
});

/**
 * Runs the plugin with the standard error of this process, and with its standard input if that is a free terminal.
 * @throws An `ApiError` with the reason Unauthorized. It never quotes the arguments or the output of the plugin.
 */
export async function runExecPlugin(
  exec: ExecEntry,
  cluster: ClusterEntry,
  ca: Buffer | undefined,
): Promise<PluginCredential> {
  const fail = (problem: string): never => {
    throw new ApiError('Unauthorized', `the credential plugin ${exec.command} ${problem}`);
  };
  const { apiVersion, interactiveMode, installHint } = exec;
  // While `shell` forwards the terminal to a Pod, the plugin would take the user's keystrokes.
  const interactive = interactiveMode !== 'Never' && isatty(0) && !process.stdin.isRaw;
  if (interactiveMode === 'Always' && !interactive) fail('needs a terminal as standard input');
  const spec = { interactive, ...(exec.provideClusterInfo && { cluster: describeCluster(cluster, ca) }) };
  const env = {
    ...process.env,
    ...Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value ?? ''])),
    KUBERNETES_EXEC_INFO: JSON.stringify({ kind: 'ExecCredential', apiVersion, spec }),
  };
  const policy = new KubeConfig().loadExecCredentialPluginPolicyFromKuberc();
  const child = spawn(checkExecCredentialPluginPolicy(policy, exec.command), exec.args ?? [], {
    env,
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'inherit'],
  });
  const [output] = await Promise.all([text(child.stdout), once(child, 'close')]).catch(
    ({ code }: NodeJS.ErrnoException) =>
      fail(code === 'ENOENT' ? `is not installed\n\n${installHint ?? ''}`.trim() : `cannot be started (${code})`),
  );
  if (child.signalCode !== null) fail(`was terminated by ${child.signalCode}`);
  if (child.exitCode !== 0) fail(`failed with exit code ${child.exitCode}`);
  return parseResponse(output, apiVersion, fail);
}

function parseResponse(output: string, apiVersion: string, fail: (problem: string) => never): PluginCredential {
  const response = responseSchema.safeParse(parseJson(output)).data ?? fail('did not print a valid ExecCredential');
  if (response.apiVersion && response.apiVersion !== apiVersion) fail(`did not respond with the version ${apiVersion}`);
  const { token, clientCertificateData: cert, clientKeyData: key, expirationTimestamp: expiry } = response.status;
  if (!cert !== !key || !(token || cert)) fail('must return a token, or a client certificate with its key');
  return {
    token: token?.trim(),
    cert: cert ?? undefined,
    key: key ?? undefined,
    expiresAt: expiry ? Date.parse(expiry) : Infinity,
  };
}

/** Returns `spec.cluster` of the request, without empty fields. */
function describeCluster({ extensions, ...cluster }: ClusterEntry, ca: Buffer | undefined): object {
  const fields = Object.entries({
    ...cluster,
    'certificate-authority': undefined,
    'certificate-authority-data': ca?.toString('base64'),
  });
  const config = extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension ?? null;
  return { ...Object.fromEntries(fields.filter(([, value]) => value)), config };
}
