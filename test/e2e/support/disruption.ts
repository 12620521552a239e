import { expect } from 'vitest';
import { getRunningContainerId, killContainer, runSqlAsRoot, listJobRuns } from './cluster.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from './kubectl.ts';
import {
  waitForApisResponding,
  readOnlyApiChecks,
  findApiOutages,
  readApiCheckResults,
  type ApiCheckName,
} from './requests.ts';
import { listUnreadyResources } from './readiness.ts';
import { controlPlaneNamespace, runAdminScript, controlPlaneName } from './minimal-control-plane.ts';

/**
 * How long requests may still fail after everything is Ready. Endpoints need time to reach kube-proxy, and clients need
 * time to retry.
 */
const gracePeriodSeconds = 5;

/** A fault or a day-2 change for a running control plane. It also defines the allowed impact. */
export interface Disruption {
  /** A short label for the report. */
  readonly description: string;
  /** Applies the fault or change. Resolves as soon as its first effect is visible in the cluster. */
  readonly change: () => Promise<unknown>;
  /** API checks that may fail until everything is Ready again. All other checks must keep passing. */
  readonly mayFail?: readonly ApiCheckName[];
  /** The exact set of Jobs that must run again, without the control plane's name prefix. */
  readonly reruns?: readonly string[];
  /**
   * Matches database content that the disruption may change. The test ignores this content when it compares the data
   * before and after.
   */
  readonly ignoredData?: RegExp;
  /** Maximum time until everything is Ready again. */
  readonly timeoutSeconds?: number;
}

/** State that must survive any disruption of Pods. */
interface PersistentState {
  readonly jobs: Readonly<Record<string, string>>;
  /** The catalog, users, images, cells and compute nodes, as stored in the databases. */
  readonly data: string;
}

/**
 * For each workload, the API checks that may fail while the workload's only Pod is down. Each key is an application
 * name and a component, such as `ovnnetwork northd`.
 */
export const checksAffectedByWorkload = {
  daemons: {
    'ovnnetwork northd': [],
    'neutron periodic-workers': [],
    'neutron ovn-maintenance-worker': [],
    'nova conductor': [],
    'nova scheduler': [],
    'nova metadata': [],
    'nova compute': [],
  },
  apis: {
    'keystone api': readOnlyApiChecks,
    'glance api': ['glance', 'image download'],
    'placement api': ['placement'],
    'neutron server': ['neutron'],
    'nova api': ['nova'],
  },
  stores: {
    'memcached server': readOnlyApiChecks,
    'rabbitmq server': [],
    'ovnnetwork nb-db': [],
    'ovnnetwork sb-db': [],
    'mariadb server': readOnlyApiChecks,
  },
} satisfies Record<string, Record<string, readonly ApiCheckName[]>>;

const reportRows: string[] = [];

/**
 * Applies a disruption under continuous requests and waits for recovery. Only the allowed API checks may fail, and only
 * the expected Jobs may run again. The persistent data must not change.
 */
export async function expectRecoveryFrom({
  description,
  change,
  mayFail = [],
  reruns = [],
  ignoredData = /^$/,
  timeoutSeconds = 180,
}: Disruption): Promise<void> {
  const before = await readPersistentState();
  const start = Date.now();
  await change();
  for (const job of reruns.map((suffix) => `${controlPlaneName}-${suffix}`))
    await waitForJobRerun(job, before.jobs[job]);
  const readyAt = await waitForStableReady(timeoutSeconds);
  await waitForApisResponding(controlPlaneNamespace, readyAt, 180);
  const results = await readApiCheckResults(controlPlaneNamespace, start);
  const outagesByCheck = findApiOutages(results);
  reportRows.push(
    `${formatReportRow(description, start, readyAt, outagesByCheck)}; slowest response ${Math.max(...results.map(({ durationMs }) => durationMs / 1000)).toFixed(1)} s`,
  );
  console.log(reportRows.at(-1));
  const unexpectedOutages = [...outagesByCheck].filter(
    ([service, { lastFailureAt }]) => !mayFail.includes(service) || lastFailureAt > readyAt + gracePeriodSeconds * 1000,
  );
  expect(unexpectedOutages.map(([service, { errors }]) => `${service}: ${errors.join(', ')}`)).toEqual([]);
  const after = await readPersistentState();
  expect(findChangedJobs(before.jobs, after.jobs)).toEqual(
    reruns.map((suffix) => `${controlPlaneName}-${suffix}`).toSorted(),
  );
  expect(after.data.replace(ignoredData, '')).toBe(before.data.replace(ignoredData, ''));
  expect((await listJobRuns(controlPlaneNamespace)).filter(({ pods }) => pods > 1)).toEqual([]);
}

/**
 * Returns one report line per disruption so far. Each line gives the recovery time and how long each API check failed.
 */
export function formatDisruptionReport(): string {
  return reportRows.join('\n');
}

/**
 * Returns the state that must survive a disruption: the UID of each Job, and the database rows that
 * `persistentDataQuery` selects.
 */
export async function readPersistentState(): Promise<PersistentState> {
  const jobs = Object.fromEntries((await listJobRuns(controlPlaneNamespace)).map((run) => [run.name, run.uid]));
  return { jobs, data: await runControlPlaneSql(persistentDataQuery) };
}

/** Runs SQL statements as root on one member of the control plane's MariaDB. */
export function runControlPlaneSql(statements: string, member = 0): Promise<string> {
  return runSqlAsRoot(controlPlaneNamespace, `${controlPlaneName}-mariadb-${member}`, statements);
}

/** Selects the rows that must survive any disruption. */
export const persistentDataQuery = `
SELECT id, interface, url FROM ${controlPlaneName}_keystone__keystone.endpoint ORDER BY id;
SELECT user_id, name FROM ${controlPlaneName}_keystone__keystone.local_user ORDER BY id;
SELECT id, status, checksum FROM ${controlPlaneName}_glance__glance.images ORDER BY id;
SELECT uuid, name FROM ${controlPlaneName}_nova__nova_api.cell_mappings ORDER BY id;
SELECT cell_id, host FROM ${controlPlaneName}_nova__nova_api.host_mappings ORDER BY id;
SELECT uuid, host FROM ${controlPlaneName}_nova__nova.compute_nodes WHERE deleted = 0 ORDER BY id;
`;

/** Uploads a 1 MiB Glance image named `picture`, unless it exists. */
export async function ensureTestImage(): Promise<void> {
  if (
    (await runControlPlaneSql(
      `SELECT id FROM ${controlPlaneName}_glance__glance.images WHERE status = 'active' AND name = 'picture'`,
    )) !== ''
  )
    return;
  await runAdminScript(
    `cd /tmp; head -c 1048576 /dev/urandom >picture
     openstack image create --disk-format raw --container-format bare --file picture picture -f value -c status`,
  );
}

/**
 * Requests the rotation of a generated credential and waits until its Secret changes. An example is Keystone's
 * `db-password`.
 */
export async function rotateSecretAndWait(
  type: string,
  service: string,
  target: string,
  secret: string,
): Promise<void> {
  const before = (await getObject(controlPlaneNamespace, 'secret', `${controlPlaneName}-${secret}`))?.metadata
    .resourceVersion;
  const annotation = `openstack.k8s.io/rotate=${target}=${Date.now()}`;
  await kubectl([
    'annotate',
    '-n',
    controlPlaneNamespace,
    type,
    `${controlPlaneName}-${service}`,
    '--overwrite',
    annotation,
  ]);
  await waitFor(`Secret/${controlPlaneName}-${secret} to change`, 30, async () => {
    return (
      (await getObject(controlPlaneNamespace, 'secret', `${controlPlaneName}-${secret}`))?.metadata.resourceVersion !==
      before
    );
  });
}

/** Deletes the Pods of the components with a grace period of one second, and waits until they no longer exist. */
export async function killComponentPods(...components: string[]): Promise<void> {
  const pods = await listComponentPods(...components);
  expect(pods.length).toBeGreaterThanOrEqual(components.length);
  await kubectl(['delete', 'pod', '-n', controlPlaneNamespace, ...pods, '--grace-period=1', kubectlTimeoutFlag(60)]);
}

/**
 * Returns the Pod names of the given components, such as `keystone api`, or of all components. Pods of Jobs are
 * excluded.
 */
export async function listComponentPods(...components: string[]): Promise<string[]> {
  const pods = await listObjects(
    controlPlaneNamespace,
    'pods',
    '-l',
    'app.kubernetes.io/managed-by=openstack-operator',
  );
  return pods
    .filter(({ metadata: { labels = {}, ownerReferences: [owner] = [] } }) => {
      const component = `${labels['app.kubernetes.io/name']} ${labels['app.kubernetes.io/component']}`;
      return owner?.kind !== 'Job' && (components.length === 0 || components.includes(component));
    })
    .map(({ metadata }) => metadata.name);
}

/** Kills a container and waits until the kubelet has restarted it in the same Pod. */
export async function crashPodContainer(pod: string, container?: string): Promise<void> {
  const id = await waitFor(`a container in Pod/${pod}`, 60, () =>
    getRunningContainerId(controlPlaneNamespace, pod, container),
  );
  killContainer(id);
  await waitFor(`a new container in Pod/${pod}`, 60, async () => {
    const currentId = await getRunningContainerId(controlPlaneNamespace, pod, container);
    return currentId !== undefined && currentId !== id;
  });
}

/** Waits until the Job exists with a UID other than `previousUid`. */
export async function waitForJobRerun(job: string, previousUid: string | undefined): Promise<void> {
  await waitFor(`a new run of Job/${job}`, 90, async () => {
    const uid = (await getObject(controlPlaneNamespace, 'job', job))?.metadata.uid;
    return uid !== undefined && uid !== previousUid;
  });
}

/**
 * Waits until all custom resources have been Ready for three seconds, with no rollout or Job in progress. Returns the
 * start of that period in milliseconds since the epoch.
 */
export async function waitForStableReady(timeoutSeconds: number): Promise<number> {
  let readySince: number | undefined;
  let pending: readonly string[] = [];
  try {
    return await waitFor(
      'all resources to be Ready again',
      timeoutSeconds,
      async () => {
        const polledAt = Date.now();
        pending = await listUnreadyResources();
        readySince = pending.length === 0 ? (readySince ?? polledAt) : undefined;
        return readySince !== undefined && polledAt - readySince >= 3000 && readySince;
      },
      1500,
    );
  } catch (error) {
    throw new Error(`still not ready: ${pending.join(', ')}`, { cause: error });
  }
}

/** Compares two maps of Job UIDs. Returns the sorted names of the added, removed and recreated Jobs. */
export function findChangedJobs(
  before: Readonly<Record<string, string>>,
  after: Readonly<Record<string, string>>,
): string[] {
  return [...new Set([...Object.keys(before), ...Object.keys(after)])]
    .filter((job) => before[job] !== after[job])
    .toSorted();
}

function formatReportRow(
  description: string,
  start: number,
  readyAt: number,
  outagesByCheck: ReturnType<typeof findApiOutages>,
): string {
  const secondsAfterStart = (at: number): string => ((at - start) / 1000).toFixed(1);
  const windows = [...outagesByCheck].map(
    ([service, { from, to, failureCount, errors }]) =>
      `${service} ${((to - from) / 1000).toFixed(1)} s from ${secondsAfterStart(from)} (${failureCount}: ${errors.join(', ')})`,
  );
  const recovery = `Ready again after ${secondsAfterStart(readyAt)} s`;
  return `${description.padEnd(44)} ${recovery.padEnd(28)} ${windows.length === 0 ? 'no request failed' : windows.join('; ')}`;
}
