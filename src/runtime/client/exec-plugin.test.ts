import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ApiError } from '../../kube/errors.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import type { KubeCredentials, RequestCredentials } from './credentials.ts';
import type { ExecEntry } from './kubeconfig-files.ts';
import { createCredentials } from './user-credentials.ts';

const apiVersion = 'client.authentication.k8s.io/v1';
let dir: string;
let clock: VirtualClock;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'exec-plugin-'));
  clock = new VirtualClock();
  vi.stubEnv('HOME', dir);
  vi.stubEnv('KUBERC', undefined);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

/** Returns the credentials of a shell script, in which `$n` is the number of the run. */
function fromScript(script: string, exec: Partial<ExecEntry> = {}): KubeCredentials {
  const args = ['-c', `cd '${dir}'; echo >>runs; n=$(($(wc -l <runs))); ${script}`];
  return createCredentials({ server: 'https://server' }, { exec: { apiVersion, command: 'sh', args, ...exec } }, clock);
}

const print = (status: object, version = apiVersion): string =>
  `cat <<END\n${JSON.stringify({ apiVersion: version, kind: 'ExecCredential', status })}\nEND`;
const countRuns = (): number => readFileSync(join(dir, 'runs'), 'utf8').length;
const getToken = async (credentials: KubeCredentials) => (await credentials.get()).headers.Authorization;
const rejection = new ApiError('Unauthorized', 'rejected');

it('keeps a token without an expiry time, and runs once for concurrent requests', async () => {
  const credentials = fromScript(print({ token: 't$n' }));
  expect(await Promise.all([getToken(credentials), getToken(credentials)])).toEqual(['Bearer t1', 'Bearer t1']);
  await clock.advance(86_400_000);
  expect(await getToken(credentials)).toBe('Bearer t1');
});

it('runs again when the token expires, and reports a failure instead of sending the old token', async () => {
  const expirationTimestamp = new Date(clock.now() + 10_000).toISOString();
  const credentials = fromScript(`[ $n != 2 ] || exit 7; ${print({ token: 't$n', expirationTimestamp })}`);
  await credentials.get();
  await clock.advance(9_999);
  expect(await getToken(credentials)).toBe('Bearer t1');
  await clock.advance(1);
  await expect(credentials.get()).rejects.toThrow('exit code 7');
  expect(await getToken(credentials)).toBe('Bearer t3');
});

it('repeats rejected requests with one new token, even if a rejection arrives late', async () => {
  const credentials = fromScript(print({ token: 't$n' }));
  const send = ({ headers }: RequestCredentials) =>
    headers.Authorization === 'Bearer t1' ? Promise.reject(rejection) : Promise.resolve(headers.Authorization);
  const early = Promise.all([credentials.authenticate(send), credentials.authenticate(send)]);
  const late = credentials.authenticate((identity) => early.then(() => send(identity)));
  expect([...(await early), await late]).toEqual(['Bearer t2', 'Bearer t2', 'Bearer t2']);
  expect(countRuns()).toBe(2);
});

it.each([
  { token: 'same', requests: 1 },
  { token: 't$n', requests: 2 },
])('sends $requests request(s) if the server keeps rejecting the token $token', async ({ token, requests }) => {
  const send = vi.fn(() => Promise.reject(rejection));
  await expect(fromScript(print({ token })).authenticate(send)).rejects.toBe(rejection);
  expect(send).toHaveBeenCalledTimes(requests);
});

it.each<{ script: string; exec?: Partial<ExecEntry>; problem: string }>([
  { script: 'echo s3cret; exit 3', problem: 'exit code 3' },
  { script: 'echo s3cret', problem: 'valid ExecCredential' },
  { script: print({ token: 's3cret', expirationTimestamp: 'tomorrow' }), problem: 'valid ExecCredential' },
  { script: print({ token: 's3cret' }, `${apiVersion}beta1`), problem: `version ${apiVersion}` },
  { script: print({ clientKeyData: 's3cret' }), problem: 'certificate with its key' },
  { script: print({}), problem: 'must return a token' },
  { script: 's3cret', exec: { command: 'not-installed', installHint: 'Ask IT.' }, problem: 'not installed\n\nAsk IT.' },
  { script: 's3cret', exec: { command: '/dev/null' }, problem: 'EACCES' },
])('reports "$problem" without the arguments or the output', async ({ script, exec, problem }) => {
  const error = await fromScript(script, exec)
    .get()
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ reason: 'Unauthorized', message: expect.stringContaining(problem) });
  expect(inspect(error)).not.toContain('s3cret');
});

it('does not run a plugin that the kuberc file denies', async () => {
  const kuberc = { apiVersion: 'kubectl.config.k8s.io/v1beta1', kind: 'Preference', credentialPluginPolicy: 'DenyAll' };
  writeFileSync(join(dir, 'kuberc'), JSON.stringify(kuberc));
  vi.stubEnv('KUBERC', join(dir, 'kuberc'));
  await expect(fromScript(print({ token: 't' })).get()).rejects.toThrow('DenyAll');
  expect(countRuns).toThrow('ENOENT');
});
