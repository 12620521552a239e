/** The Jobs that keep Cinder's volume types and service records in line with the spec. */

import { Label } from '../../../engine/annotations.ts';
import type { JobInputs } from '../../../engine/checkpoint.ts';
import { expandInstances, type ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import { imageFor } from '../../pods/images.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { findUnsettled } from '../../../resources/unsettled.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { hasTerminalPhase, isPodTerminating } from '../../../resources/pods/pods.ts';
import { isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';
import { backendSection, cinderConfigPath, cinderHost } from './config.ts';
import type { CinderSpec } from './spec.ts';
import { waitingFor, withGates } from '../../../engine/gate.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<CinderSpec>;
/** Returns a container with the image and the configuration of Cinder. */
type BaseContainer = (scope: Scope, name: string) => ContainerOptions;

const manageRecordsScript = pythonProgram(import.meta.url, 'scripts/manage_records.py');

function manageRecordsJob(options: {
  readonly id: string;
  readonly verb: 'create-types' | 'clean-up';
  readonly names: (spec: CinderSpec) => readonly string[];
  readonly otherInputs?: (scope: Scope) => JobInputs;
  readonly container: BaseContainer;
}): ManagedResource<CinderSpec> {
  const { id, verb } = options;
  const names = (scope: Scope) => options.names(scope.cr.spec).toSorted();
  return jobResource<CinderSpec>({
    id,
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const database = verifyDatabaseDataID(scope);
      if (typeof database !== 'string') return database;
      return { database, names: names(scope).join(','), ...options.otherInputs?.(scope) };
    },
    container: (scope) => ({
      ...options.container(scope, id),
      command: [kollaVenvBinary('python3'), manageRecordsScript, verb, cinderConfigPath, ...names(scope)],
    }),
  });
}

/**
 * Returns the Job that creates a volume type for each backend. It never deletes a volume type, because volumes may
 * still refer to it.
 */
export function volumeTypesJob(container: BaseContainer): ManagedResource<CinderSpec> {
  const names = ({ backends }: CinderSpec) => backends.map(({ name }) => name);
  return manageRecordsJob({ id: 'volume-types', verb: 'create-types', names, container });
}

/**
 * Returns the Job that runs the online data migrations and deletes the database records of removed Cinder services. It
 * runs whenever the image or the set of services changes. It first waits for the old Pods of `workloads` to terminate,
 * because a running service would recreate its record. It skips Pods on unreachable nodes, which can last indefinitely.
 */
export function cleanUpJob(
  container: BaseContainer,
  workloads: readonly ManagedResource<CinderSpec>[],
): ManagedResource<CinderSpec> {
  const job = manageRecordsJob({
    id: 'db-clean-up',
    verb: 'clean-up',
    names: ({ backends, backup }) => [
      `cinder-scheduler/${cinderHost}`,
      ...backends.map((backend) => `cinder-volume/${cinderHost}@${backendSection(backend)}`),
      ...(backup ? [`cinder-backup/${cinderHost}`] : []),
    ],
    otherInputs: (scope) => ({ image: imageFor(scope, 'cinder-api') }),
    container,
  });
  // The Pod of a removed backend outlives its Deployment, so `workloads` does not list it.
  const hasOldPods = (scope: Scope): boolean =>
    findUnsettled(scope, expandInstances(workloads, scope)) !== undefined ||
    scope.lookup
      .pods(scope.namespace, { [Label.name]: 'cinder', [Label.instance]: scope.name })
      .some((pod) => isPodTerminating(pod) && !hasTerminalPhase(pod) && !isPodNodeDown(scope, pod));
  return withGates(
    job,
    waitingFor('rollout', ({ scope }) => (hasOldPods(scope) ? 'the rollout of the Cinder Pods' : undefined)),
  );
}
