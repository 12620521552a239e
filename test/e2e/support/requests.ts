import { readFileSync } from 'node:fs';
import type { V1PodSpec } from '@kubernetes/client-node';
import { cloudKinds } from '../../../src/machines/index.ts';
import { gatewayAddress, gatewayCaFile } from './gateway.ts';
import { applyObject, getObject, kubectl, waitFor } from './kubectl.ts';
import { detectKeystoneTls, openStackClientPod } from './openstack.ts';

/** The names of the read-only API checks. The traffic generator `requests.py` runs them continuously. */
export const readOnlyApiChecks = [
  'login',
  'keystone',
  'glance',
  'image download',
  'placement',
  'neutron',
  'nova',
] as const;
/**
 * The names of the API checks that create OpenStack resources. The traffic generator runs them only if its `writes`
 * option is set.
 */
export const mutatingApiChecks = ['network', 'server'] as const;
/** The names of the read-only API checks that run only if the service is in the catalog. */
type OptionalApiCheck = 'barbican' | 'cinder' | 'designate' | 'heat';
export type ApiCheckName = (typeof readOnlyApiChecks | typeof mutatingApiChecks)[number] | OptionalApiCheck;

/** The result of one API request by the traffic generator `requests.py`, with its times converted to milliseconds. */
interface ApiCheckResult {
  /** Start of the request, in milliseconds since the epoch. */
  readonly at: number;
  readonly durationMs: number;
  readonly service: ApiCheckName;
  readonly ok: boolean;
  readonly error?: string;
}

/** One JSON line as `requests.py` prints it. `startTime` is in seconds since the epoch. */
type ProbeOutputLine = Omit<ApiCheckResult, 'at' | 'durationMs'> & {
  readonly startTime: number;
  readonly durationSeconds: number;
};

/**
 * The period in which an API check failed. It runs from the start of the first failed request to the end of the last.
 */
export interface ApiOutage {
  readonly from: number;
  readonly to: number;
  /** Start of the last failed request, in milliseconds since the epoch. */
  readonly lastFailureAt: number;
  readonly failureCount: number;
  readonly errors: readonly string[];
}

const pod = 'requests';
const program = readFileSync(new URL('requests.py', import.meta.url), 'utf8');

/**
 * Part of an error message from the traffic generator `requests.py`. The error means that Neutron confirmed a new
 * network, which later disappeared.
 */
export const lostNetworksError = 'created networks are missing';
// Check that `requests.py` still uses the wording in `lostNetworksError`. Tests assert that this error is absent, so a
// changed wording would make them always pass.
if (!program.includes(lostNetworksError)) throw new Error(`requests.py does not report "${lostNetworksError}"`);

/**
 * Starts a Pod that continuously sends requests to every API, and waits until all APIs respond. Reuses the Pod if it is
 * running.
 *
 * `writes` adds the checks that create resources. `timeoutSeconds` limits each request. Its default is high, because a
 * slow response on a busy host is not an outage. `caBundle` holds the trusted CA certificates in PEM format.
 */
export async function startTrafficGenerator(
  namespace: string,
  keystone: string,
  {
    nodeName,
    writes = false,
    role = 'admin',
    timeoutSeconds = 60,
    caBundle,
    publicDomain,
  }: {
    readonly nodeName?: string;
    readonly writes?: boolean;
    readonly role?: 'admin' | 'member';
    readonly timeoutSeconds?: number;
    readonly caBundle?: string;
    /** If set, the requests go through the Gateway, as a user with the role `member`. */
    readonly publicDomain?: string;
  } = {},
): Promise<void> {
  const podStatus = (await getObject(namespace, 'pod', pod))?.['status'] as { phase?: string } | undefined;
  if (podStatus?.phase !== 'Running') {
    await stopTrafficGenerator(namespace);
    const hasOwnCA = publicDomain !== undefined || caBundle !== undefined;
    const detected = hasOwnCA ? {} : await detectKeystoneTls(namespace, keystone);
    const manifest = openStackClientPod(
      namespace,
      pod,
      ['/var/lib/kolla/venv/bin/python3', '-c', program, String(timeoutSeconds), role, ...(writes ? ['writes'] : [])],
      { keystone, ...detected },
    );
    const spec = manifest['spec'] as V1PodSpec;
    if (caBundle !== undefined) spec.containers[0]?.env?.push({ name: 'CA_BUNDLE', value: caBundle });
    if (publicDomain !== undefined) usePublicEndpoints(spec, publicDomain);
    await applyObject({ ...manifest, spec: { ...spec, ...(nodeName === undefined ? {} : { nodeName }) } });
  }
  await waitForApisResponding(namespace, Date.now(), 180);
}

function usePublicEndpoints(spec: V1PodSpec, domain: string): void {
  const hostnames = cloudKinds.map(({ type }) => `${type.kind.toLowerCase()}.${domain}`);
  spec.hostAliases = [{ ip: gatewayAddress, hostnames }];
  spec.containers[0]?.env?.push(
    { name: 'PUBLIC_AUTH_URL', value: `https://keystone.${domain}/v3` },
    { name: 'CA_BUNDLE', value: readFileSync(gatewayCaFile, 'utf8') },
  );
}

export async function stopTrafficGenerator(namespace: string): Promise<void> {
  await kubectl(['delete', 'pod', '-n', namespace, pod, '--ignore-not-found', '--grace-period=1']);
}

/**
 * Waits until each read-only API check has passed three times in a row. Only requests that started after `since` count.
 */
export async function waitForApisResponding(namespace: string, since: number, seconds: number): Promise<void> {
  let waiting: readonly ApiCheckName[] = readOnlyApiChecks;
  try {
    await waitFor(
      'every API to respond',
      seconds,
      async () => {
        const results = await readApiCheckResults(namespace, since).catch(() => []);
        waiting = readOnlyApiChecks.filter((service) => {
          const checkResults = results.filter((result) => result.service === service).slice(-3);
          return checkResults.length < 3 || checkResults.some(({ ok }) => !ok);
        });
        return waiting.length === 0;
      },
      1000,
    );
  } catch (error) {
    throw new Error(`${waiting.join(', ')}: did not pass three times in a row`, { cause: error });
  }
}

/** Returns the results of all requests that started at or after `since`, in milliseconds since the epoch. */
export async function readApiCheckResults(namespace: string, since: number): Promise<ApiCheckResult[]> {
  const args = ['logs', '-n', namespace, pod, `--since-time=${new Date(since).toISOString()}`];
  const lines = (await kubectl(args)).trim().split('\n');
  return lines
    .filter((line) => line.startsWith('{') && line.endsWith('}'))
    .map((line) => JSON.parse(line) as ProbeOutputLine)
    .map(({ startTime, durationSeconds, ...result }) => ({
      ...result,
      at: startTime * 1000,
      durationMs: durationSeconds * 1000,
    }))
    .filter(({ at }) => at >= since);
}

/**
 * Returns the outage of each API check that failed in a time range. A failed request counts if it finished between `from`
 * and `to`.
 */
export function findApiOutages(
  results: readonly ApiCheckResult[],
  from = 0,
  to = Infinity,
): Map<ApiCheckName, ApiOutage> {
  const outagesByCheck = new Map<ApiCheckName, ApiOutage>();
  for (const service of new Set(results.map((result) => result.service))) {
    const checkResults = results.filter((result) => result.service === service).toSorted((a, b) => a.at - b.at);
    const failed = checkResults.filter(
      ({ ok, at, durationMs }) => !ok && at + durationMs >= from && at + durationMs < to,
    );
    const [first] = failed;
    if (first === undefined) continue;
    outagesByCheck.set(service, {
      from: first.at,
      to: Math.max(...failed.map(({ at, durationMs }) => at + durationMs)),
      lastFailureAt: failed.at(-1)?.at ?? first.at,
      failureCount: failed.length,
      errors: [...new Set(failed.map(({ error }) => error ?? ''))],
    });
  }
  return outagesByCheck;
}
