import { expect } from 'vitest';
import { getRunningContainerId, killContainer, runSqlAsRoot, listJobRuns } from './cloud.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from './kubectl.ts';
import {
  waitForApisResponding,
  readOnlyApiChecks,
  findApiOutages,
  readApiCheckResults,
  type ApiCheckName,
} from './requests.ts';
import { listUnreadyResources } from './settled.ts';
import { controlPlaneNamespace, runAdminScript, controlPlaneName } from './whole-cloud.ts';

/** How long after all is Ready again a request may still fail: addresses reach kube-proxy, and clients ask again. */
const gracePeriodSeconds = 5;

export interface Disruption {
  /** What a person would call it. */
  readonly description: string;
  /** Begins it, and waits until it can be seen to have begun. */
  readonly change: () => Promise<unknown>;
  /** Whose requests may fail until all is Ready again; of all others none may. */
  readonly mayFail?: readonly ApiCheckName[];
  /** The Jobs that run anew for it, and no others. */
  readonly reruns?: readonly string[];
  /** What of the data may be another afterwards. */
  readonly ignoredData?: RegExp;
  /** How long it may take until all is Ready again. */
  readonly timeoutSeconds?: number;
}

/** What is there for good: whatever is done to Pods, it stays. */
interface PersistentState {
  readonly jobs: Readonly<Record<string, string>>;
  /** Catalog, users, images, cells and computes, as the databases have them. */
  readonly data: string;
}

/** Each workload, by name and component, and whose requests may fail while its only Pod is away. */
export const checksAffectedByWorkload = {
  daemons: {
    'ovnnetwork northd': [],
    'neutron periodic-workers': [],
    'neutron ovn-maintenance-worker': [],
    'nova conductor': [],
    'nova scheduler': [],
    'nova metadata': [],
    'nova novncproxy': [],
    'nova compute': [],
  },
  apis: {
    'keystone api': readOnlyApiChecks,
    'glance api': ['glance', 'image bytes'],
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

/** Does it to the whole cloud under load, and looks at all of it when it is over. */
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
    `${formatReportRow(description, start, readyAt, outagesByCheck)}; slowest answer ${Math.max(...results.map(({ took }) => took / 1000)).toFixed(1)} s`,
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

/** All that was done so far: seconds until Ready again, and for each service how long requests failed. */
export function formatDisruptionReport(): string {
  return reportRows.join('\n');
}

export async function readPersistentState(): Promise<PersistentState> {
  const jobs = Object.fromEntries((await listJobRuns(controlPlaneNamespace)).map((run) => [run.name, run.uid]));
  return { jobs, data: await runControlPlaneSql(persistentDataQuery) };
}

/** What the root of the database is told, by one of its servers. */
export function runControlPlaneSql(statements: string, member = 0): Promise<string> {
  return runSqlAsRoot(controlPlaneNamespace, `${controlPlaneName}-mariadb-${member}`, statements);
}

/** What has to be there for good. */
export const persistentDataQuery = `
SELECT id, interface, url FROM ${controlPlaneName}_keystone__keystone.endpoint ORDER BY id;
SELECT user_id, name FROM ${controlPlaneName}_keystone__keystone.local_user ORDER BY id;
SELECT id, status, checksum FROM ${controlPlaneName}_glance__glance.images ORDER BY id;
SELECT uuid, name FROM ${controlPlaneName}_nova__nova_api.cell_mappings ORDER BY id;
SELECT cell_id, host FROM ${controlPlaneName}_nova__nova_api.host_mappings ORDER BY id;
SELECT uuid, host FROM ${controlPlaneName}_nova__nova.compute_nodes WHERE deleted = 0 ORDER BY id;
`;

/** Makes an image of a MiB, unless there is one. */
export async function ensureTestImage(tls?: { readonly mode: 'Required' }): Promise<void> {
  if (
    (await runControlPlaneSql(
      `SELECT id FROM ${controlPlaneName}_glance__glance.images WHERE status = 'active' AND name = 'picture'`,
    )) !== ''
  )
    return;
  await runAdminScript(
    `cd /tmp; head -c 1048576 /dev/urandom >picture
     openstack image create --disk-format raw --container-format bare --file picture picture -f value -c status`,
    tls,
  );
}

/** Asks for another of what a service has generated: `keystone`, `db-password`. */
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

/** Takes Pods of these components away with a second's notice, and waits until they are gone. */
export async function killComponentPods(...components: string[]): Promise<void> {
  const pods = await listComponentPods(...components);
  expect(pods.length).toBeGreaterThanOrEqual(components.length);
  await kubectl(['delete', 'pod', '-n', controlPlaneNamespace, ...pods, '--grace-period=1', kubectlTimeoutFlag(60)]);
}

/** Pods of workloads: `keystone api` is the component api of Keystone. */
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

/** Ends what runs in a Pod of the cloud; the kubelet starts it again in the same Pod. */
export async function crashPodContainer(pod: string, container?: string, kill = killContainer): Promise<void> {
  const id = await waitFor(`a container in Pod/${pod}`, 60, () =>
    getRunningContainerId(controlPlaneNamespace, pod, container),
  );
  kill(id);
  await waitFor(`another container in Pod/${pod}`, 60, async () => {
    const currentId = await getRunningContainerId(controlPlaneNamespace, pod, container);
    return currentId !== undefined && currentId !== id;
  });
}

/** Until this Job is another one than before. */
export async function waitForJobRerun(job: string, previousUid: string | undefined): Promise<void> {
  await waitFor(`another run of Job/${job}`, 90, async () => {
    const uid = (await getObject(controlPlaneNamespace, 'job', job))?.metadata.uid;
    return uid !== undefined && uid !== previousUid;
  });
}

/** When all was Ready with nothing on its way, and stayed so for three seconds. */
export async function waitForStableReady(timeoutSeconds: number): Promise<number> {
  let readySince: number | undefined;
  let pending: readonly string[] = [];
  try {
    return await waitFor(
      'all to be Ready again',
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
    throw new Error(`not done: ${pending.join(', ')}`, { cause: error });
  }
}

/** Names of the Jobs that are not the same ones. */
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
