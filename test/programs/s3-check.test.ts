// @module-tag data-safety
/** Runs the program of Glance's S3 check against SeaweedFS on loopback. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { s3CheckScript } from '../../src/machines/openstack/service/s3-check.ts';
import { defaultRelease } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';
import { hostProgram } from '../support/programs.ts';
import { readResult } from '../support/results.ts';

const address = '127.0.0.48';
const controlServer = (action: string) =>
  execFileSync('bash', ['cluster/s3.sh', '--name', 's3-check', '--address', address, action]);
beforeAll(() => void controlServer('up'));
afterAll(() => void controlServer('wipe'));

function startCheck(overrides: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(join(tmpdir(), 's3-check-'));
  const env = {
    TMPDIR: directory,
    S3_ENDPOINT: `http://${address}:8333`,
    S3_BUCKET: 'images',
    AWS_DEFAULT_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test-access-key',
    AWS_SECRET_ACCESS_KEY: 'test-secret-key',
    AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required',
    INSTALLATION: 'original',
    OWNER_MARKER: 'owner',
    TERMINATION_LOG: join(directory, 'result'),
    ...overrides,
  };
  const child = spawn(pythonPathForRelease(defaultRelease), [hostProgram(s3CheckScript)], { env, stdio: 'inherit' });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  });
  /** The code of the result, or the exit code if there is none. */
  const outcome = once(child, 'exit').then(([code]) => readResult(env.TERMINATION_LOG)?.code ?? Number(code ?? NaN));
  return { child, outcome, isReady: () => existsSync(join(directory, 'passed')) };
}

it('passes with the right settings, and exits on SIGTERM', async () => {
  const { child, outcome, isReady } = startCheck({});
  await vi.waitUntil(() => isReady() || child.exitCode !== null, { timeout: 600_000, interval: 200 });
  child.kill('SIGTERM');
  expect(await outcome).toBe(0);
});

it('exits after one check in a Job, and reports the bucket of another installation', async () => {
  const claim = (INSTALLATION: string) =>
    startCheck({ CHECK_ONCE: 'true', OWNER_MARKER: 'once', INSTALLATION }).outcome;
  expect([await claim('original'), await claim('copy')]).toEqual([0, 'storeInUse']);
});

it('uses the bucket of another installation only after a takeover', async () => {
  const check = async (INSTALLATION: string, TAKE_OVER_FROM = '') => {
    const { child, outcome, isReady } = startCheck({ OWNER_MARKER: 'contested', INSTALLATION, TAKE_OVER_FROM });
    await vi.waitUntil(() => isReady() || child.exitCode !== null, { timeout: 600_000, interval: 200 });
    child.kill('SIGTERM');
    return outcome;
  };
  expect([await check('original'), await check('copy'), await check('original')]).toEqual([0, 'storeInUse', 0]);
  expect([await check('copy', 'original'), await check('original')]).toEqual([0, 'storeInUse']);
});

it('does not let a Glance with another bucket delete an image that its restored database lists', async () => {
  const program = `import io, glance_store as stores
from glance.common import config, store_utils
from oslo_config.cfg import CONF
CONF.set_override("enabled_backends", {"s3": "s3"})
stores.register_store_opts(CONF)
CONF([])
CONF.set_override("default_backend", "s3", "glance_store")
${patchSource('glance-foreign-images')}
def use(bucket):
    options = dict(host="http://${address}:8333", access_key="test-access-key", secret_key="test-secret-key", bucket_url_format="path", bucket=bucket)
    for name, value in options.items():
        CONF.set_override("s3_store_" + name, value, "s3")
    stores.create_multi_stores(CONF)
use("images")
url = stores.add_with_multihash(CONF, "image", io.BytesIO(b"data"), 4, "s3", "sha512")[0]
for bucket in ("backups", "images"):
    use(bucket)
    store_utils.safe_delete_from_backend(None, "image", {"url": url, "metadata": {"store": "s3"}})
    print(stores.get_size_from_uri_and_backend(url, "s3"))`;
  const env = { AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required' };
  const { stdout, stderr } = await runSubprocess([pythonPathForRelease(defaultRelease), '-c', program], '', env);
  expect(stdout, stderr).toBe('4\n');
  expect(stderr).toContain('NotFound: Image image not found');
});

it.each([
  { name: 'S3_ENDPOINT', value: `http://${address}:1`, code: 'unreachable' },
  { name: 'S3_ENDPOINT', value: `http://${address}:9333`, code: 'unreachable' },
  { name: 'S3_ENDPOINT', value: `https://${address}:8333`, code: 'untrusted' },
  { name: 'AWS_ACCESS_KEY_ID', value: 'wrong', code: 'keyRejected' },
  { name: 'AWS_SECRET_ACCESS_KEY', value: 'wrong', code: 'keyRejected' },
  { name: 'AWS_SECRET_ACCESS_KEY', value: 'a@b', code: 'keyUnusable' },
  { name: 'S3_BUCKET', value: 'misspelt', code: 'noBucket' },
])('reports $code if $name is $value', async ({ name, value, code }) => {
  const { child, outcome, isReady } = startCheck({ [name]: value });
  await vi.waitUntil(() => isReady() || child.exitCode !== null, { timeout: 600_000, interval: 200 });
  expect(isReady()).toBe(false);
  expect(await outcome).toBe(code);
});
