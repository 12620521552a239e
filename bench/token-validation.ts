/**
 * `node bench/token-validation.ts` compares the time of a token validation with version 0.1.0, and fails if the ratio
 * exceeds 1.25. Both versions have API TLS, and otherwise their default settings. Their rendered Memcached, Keystone and
 * Placement containers run side by side on this host, and receive batches of requests in turn. Requires root.
 *
 * Options: `--release`, `--rounds 20`, and `--requests 10`, which is the size of a batch.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { defaultRelease } from '../src/machines/openstack/upgrade/releases.ts';
import { createLocalCloud } from '../test/config-escaping/local-cloud.ts';
import {
  checkOutOperatorVersion,
  currentOperatorVersion,
  type OperatorVersion,
} from '../test/operator-upgrade/version.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import type { TestCluster } from '../test/support/test-cluster.ts';
import { median } from './median.ts';

const maxRatio = 1.25;
const { values } = parseScriptArgs({
  options: {
    release: { type: 'string', default: defaultRelease },
    rounds: { type: 'string', default: '20' },
    requests: { type: 'string', default: '10' },
  },
});

async function startCloud({ folder }: OperatorVersion, spec: object) {
  const support: { createTestCluster(): Promise<TestCluster> } = await import(
    join(folder, 'test/support/test-cluster.ts')
  );
  const cloud = await createLocalCloud(await support.createTestCluster(), { release: values.release, ...spec });
  await cloud.start('memcached');
  await cloud.startApis();
  const token = await cloud.call('placement-api', 'log_in', cloud.secret('cloud-keystone-admin-password')['password']);
  const measure = (api: string) =>
    cloud.call<number[]>('placement-api', 'validate', api, token, Number(values.requests));
  return { ...cloud, measure };
}

execFileSync('bash', ['cluster/deps.sh', 'config-escaping'], { stdio: 'inherit' });
const baseline = checkOutOperatorVersion('de3a124c29d77c424c59c42fd10b23bca12fa026', 'version 0.1.0');
const clouds = await Promise.all([
  startCloud(baseline, { tls: { enabled: true } }),
  startCloud(currentOperatorVersion, { securityProfile: 'Hardened' }),
]);
// Keystone validates the token with oslo.cache. Placement finds it in the cache of keystonemiddleware.
for (const api of ['Keystone', 'Placement']) {
  const sides = clouds.map(({ measure }) => ({ measure, samples: [] as number[] }));
  // The first batch fills the caches.
  for (const { measure } of sides) await measure(api);
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const { measure, samples } of round % 2 === 0 ? sides : sides.toReversed())
      samples.push(...(await measure(api)));
  }
  const [before = NaN, after = NaN] = sides.map(({ samples }) => median(samples));
  const ratio = after / before;
  console.log(
    `${api}: median ${before.toFixed(1)} ms with 0.1.0, ${after.toFixed(1)} ms now, ratio ${ratio.toFixed(2)}`,
  );
  if (!(ratio <= maxRatio)) process.exitCode = 1;
}
for (const cloud of clouds) await cloud.stop();
