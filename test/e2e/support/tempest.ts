import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { firstSeed, isOnDemand } from '../../support/tier.ts';
import { toolCacheDir } from '../../support/tools.ts';
import { gatewayCaFile } from './gateway.ts';
import { kubectl, runPluginIn } from './kubectl.ts';

/**
 * The `spec.keystone` for long Tempest runs, which create thousands of users and tokens. With the default of 12 rounds,
 * each password hash takes 0.25 s of CPU.
 */
export const keystoneWithFastHashes = {
  extraConfig: [{ file: 'keystone.conf', section: 'identity', key: 'password_hash_rounds', value: '4' }],
};

/** The nightly tier runs one of this many shards of a plugin's tests. The seed selects it. */
export const pluginShardCount = isOnDemand ? 1 : 3;
export const pluginShardFlag = `--shard=${(firstSeed % pluginShardCount) + 1}/${pluginShardCount}`;

/** The IDs of the Tempest tests, by outcome. */
export type TempestResults = Readonly<
  Record<'passed' | 'failed' | 'skipped' | 'excluded' | 'pending', readonly string[]>
>;

/**
 * Runs the Tempest script with `args` against the cloud in `namespace`. If the cloud has public endpoints, Tempest runs
 * outside the cluster and can reach only the Gateway. Needs root. Throws if the script does not run all selected tests.
 */
export async function runTempest(namespace: string, ...args: readonly string[]): Promise<TempestResults> {
  const directory = mkdtempSync(join(tmpdir(), 'tempest-'));
  const path = (name: string): string => join(directory, name);
  const cloudsYaml = await runPluginIn(namespace, 'clouds-yaml');
  const { clouds } = parse(cloudsYaml) as { clouds: Record<string, { interface: string }> };
  const [cloud, config] = Object.entries(clouds)[0]!;
  const isPublic = config.interface === 'public';
  const cacert = isPublic ? gatewayCaFile : path('ca.crt');
  const hasTls = isPublic || 'cacert' in config;
  writeFileSync(path('clouds.yaml'), JSON.stringify({ clouds: { [cloud]: { ...config, ...(hasTls && { cacert }) } } }));
  const caBundlePath = 'jsonpath={.items[0].status.certificate.caBundle}';
  writeFileSync(path('ca.crt'), await kubectl(['get', '-n', namespace, 'keystones', '-o', caBundlePath]));
  const clusterDns = readFileSync(join(toolCacheDir, 'node', 'resolv.conf'), 'utf8');
  writeFileSync(path('resolv.conf'), `${clusterDns}search cluster.local\noptions ndots:5\n`);

  // The script runs in its own mount namespace, where it resolves Service names with the cluster's DNS server.
  // Tempest is installed first, because that server cannot resolve the names of package registries.
  const script = `python=$(cluster/python.sh scripts/tempest/requirements.txt)
    mount --bind "$0" /etc/resolv.conf
    no_proxy='*' exec ${isPublic ? 'ip netns exec oso-external' : ''} "$python" scripts/tempest/run.py "$@"`;
  const child = spawn(
    'unshare',
    ['--mount', 'bash', '-ec', script, path('resolv.conf'), ...args, '--output', path('output')],
    { env: { ...process.env, OS_CLOUD: cloud, OS_CLIENT_CONFIG_FILE: path('clouds.yaml') }, stdio: 'inherit' },
  );
  const [exitCode] = (await once(child, 'exit')) as [number | null];
  rmSync(path('clouds.yaml'));
  if (!existsSync(path('output/results.json'))) throw new Error(`the Tempest script exited with code ${exitCode}`);
  const results = JSON.parse(readFileSync(path('output/results.json'), 'utf8')) as TempestResults;
  // After a failure, keep the Tempest log for debugging.
  if (exitCode === 0) rmSync(directory, { recursive: true });
  else if (results.failed.length === 0 || results.pending.length > 0)
    throw new Error(`the Tempest script exited with code ${exitCode}`);
  return results;
}
