/** Helpers for CLI commands that run a Python script in a Job, authenticated as the OpenStack admin user. */

import { randomBytes } from 'node:crypto';
import { KubernetesLabel } from '../../../../machines/engine/annotations.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { listLogSources } from '../../../../kube/pod-log.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin, type KubeObject, type Pod, omitUndefined } from '../../../../kube/object.ts';
import type { CachedJob } from '../../../../machines/engine/render-context.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { keystoneAdminPasswordRef, type KeystoneSpec } from '../../../../machines/openstack/clients/identity.ts';
import { kollaVenvBinary } from '../../../../machines/openstack/pods/service-container.ts';
import { jobPodMetadata, type PodScheduling } from '../../../../machines/resources/pods/pod-spec.ts';
import { findPodFailure } from '../../../../machines/resources/pods/pods.ts';
import type { TlsSpec } from '../../../../machines/openstack/tls/tls-spec.ts';
import { listEventsForObject } from '../../../../runtime/controller/list-events.ts';
import type { CommandContext } from '../../command.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { adminClientPodSpec } from './admin-pod.ts';
import type { PythonProgram } from '../../../../machines/engine/programs.ts';
import { withPrograms } from '../../../../machines/resources/pods/program-volume.ts';

interface AdminJobOptions {
  /** The name of the container. The Job is named `openstack-<name>-<random suffix>`. */
  readonly name: string;
  readonly script: PythonProgram;
  readonly env: Record<string, string>;
  readonly timeoutMs: number;
  /** The time that the script needs to clean up after SIGTERM. */
  readonly gracePeriodSeconds?: number;
  /** The time after which Kubernetes deletes the finished Job. Defaults to 10 minutes. */
  readonly ttlSeconds?: number;
}

/**
 * Builds a Job that runs `script` as the OpenStack admin user. The Job uses the same image, scheduling constraints and
 * custom Pod metadata as Keystone. It complies with the Pod Security level `restricted`.
 */
export async function buildAdminJob(
  client: KubeClient,
  { cr, summary: { namespace, name: keystone } }: ResourceEntry,
  { name, script, env, timeoutMs, gracePeriodSeconds, ttlSeconds = 600 }: AdminJobOptions,
): Promise<KubeObject> {
  const { spec = {} }: StoredResource<KeystoneSpec & TlsSpec & PodScheduling> = cr;
  const apiDeployment = await client.get(Builtin.Deployment, { namespace, name: `${keystone}-api` });
  const { containers, imagePullSecrets, nodeSelector, tolerations } = apiDeployment.spec?.template.spec ?? {};
  const labels = { 'app.kubernetes.io/name': `openstack-${name}` };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: `openstack-${name}-${randomBytes(3).toString('hex')}`, namespace, labels },
    spec: {
      backoffLimit: 0,
      ttlSecondsAfterFinished: ttlSeconds,
      activeDeadlineSeconds: Math.ceil(timeoutMs / 1000),
      template: withPrograms({
        metadata: jobPodMetadata(spec, { labels }),
        spec: {
          ...adminClientPodSpec(
            {
              keystone,
              namespace,
              ...(spec.region === undefined ? {} : { region: spec.region }),
              password: keystoneAdminPasswordRef(keystone, spec),
              tls: spec.tls,
            },
            {
              name,
              image: containers?.[0]?.image ?? '',
              command: [kollaVenvBinary('python3'), script],
              env: { ...env, PYTHONWARNINGS: 'ignore' },
              resources: { requests: { cpu: '50m', memory: '96Mi' } },
            },
          ),
          ...omitUndefined({
            imagePullSecrets,
            nodeSelector,
            tolerations,
            terminationGracePeriodSeconds: gracePeriodSeconds,
          }),
        },
      }),
    },
  };
}

/** If a Job reports no result within this time, the command checks why its Pod has not started. */
export const podStartGraceMs = 10_000;

/** Returns the reason why the Job's Pod cannot be created or started, if one is known. */
export async function findStartBlocker(client: KubeClient, job: KubeObject): Promise<string | undefined> {
  const { namespace = '', uid = '' } = job.metadata;
  const items = await listJobPods(client, job);
  if (items.length > 0) return findPodFailure(items)?.message;
  const events = await listEventsForObject(client, { uid, namespace }, new AbortController().signal);
  return events.find(({ reason }) => reason === 'FailedCreate')?.note;
}

export function isJobRunning(job: CachedJob): boolean {
  const { succeeded = 0, failed = 0 } = job.status ?? {};
  return succeeded + failed === 0;
}

export async function listJobPods(
  client: KubeClient,
  { metadata: { namespace = '', uid } }: KubeObject,
): Promise<Pod[]> {
  return (await client.list(Builtin.Pod, { namespace, labelSelector: `${KubernetesLabel.job}=${uid}` })).items;
}

/**
 * Returns the log lines of the Job's newest Pod, or undefined if no container has started. While the Job is running, a
 * temporary error also returns undefined, because the caller reads the log again.
 */
export async function readJobLog({ cli, client }: CommandContext, job: KubeObject): Promise<string[] | undefined> {
  const createdAt = ({ metadata }: Pod): number => Date.parse(metadata.creationTimestamp ?? '');
  const [pod] = (await listJobPods(client, job)).toSorted((a, b) => createdAt(b) - createdAt(a));
  const source = pod && listLogSources(pod).find(({ container }) => container === pod.spec?.containers[0]?.name);
  if (source === undefined) return undefined;
  const lines = Array.fromAsync(cli.readLog(source, {}));
  return isJobRunning(job) ? ignoreApiError(lines, 'Network', 'ServerError', 'BadRequest', 'NotFound') : lines;
}
