/**
 * A Job checks `extraConfig` against the option definitions in the service's image (ADR 9). The operator updates the
 * configuration files only after that Job has succeeded.
 */

import * as z from 'zod';
import { omitUndefined } from '../../../kube/object.ts';
import { isSameInputValue } from '../../engine/checkpoint.ts';
import type { ManagedResource, ResourceObservation, Report } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { configSecret } from '../config/config-secret.ts';
import type { ExtraConfigEntry } from '../config/oslo-config.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { isCheckSkipped, rejectField } from '../../resources/workloads/change-checks.ts';
import {
  candidateFiles,
  candidatesDigest,
  configCheckId as id,
  copyKey,
  hasAllCopies,
  secretOptionResources,
  withSecretOptions,
} from '../config/secret-options.ts';
import { waitingFor, withGates, observeResource } from '../../engine/gate.ts';
import { pythonProgram } from '../../engine/asset.ts';
import { defineResult } from '../../resources/pods/result.ts';
import { withReport } from '../../resources/refinement.ts';
import type { ServiceDescriptor } from './service-descriptor.ts';
import { warning } from '../../engine/status/problem.ts';

export const extraConfigConditionType = 'ExtraConfigRecognized';
export const configCheckScript = pythonProgram(import.meta.url, 'scripts/check_config.py');

interface ExtraConfigSpec {
  readonly extraConfig: readonly ExtraConfigEntry[];
  readonly nodeGroups?: readonly { readonly extraConfig?: readonly ExtraConfigEntry[] }[];
  readonly backends?: readonly { readonly name: string }[];
  readonly ldap?: readonly { readonly options?: readonly { readonly key: string; readonly value: string }[] }[];
}

type Scope = RenderContext<ExtraConfigSpec>;

/** The number of unknown options, and the first of them. `index` is the position in the list of checked entries. */
export const unknownOptionsResult = defineResult({
  total: z.int(),
  unknown: z
    .array(
      z.object({
        index: z.int(),
        closest: z
          .object({
            section: z.string().regex(/^(DEFAULT|[-a-z0-9_.:]{1,64})$/),
            key: z.string().regex(/^[a-z0-9_]{1,64}$/),
          })
          .optional(),
      }),
    )
    .max(4),
});

const file = 'extra-config.json';
const directory = `/etc/${id}`;

interface CheckedEntry extends Pick<ExtraConfigEntry, 'section' | 'key' | 'values'> {
  /** The file that has the value of an entry with a Secret. */
  readonly file?: string;
  /** Set if the section is named after a storage backend that the spec does not have. */
  readonly lacksBackend?: true;
}

function markMissingBackend(entry: CheckedEntry, { backends }: ExtraConfigSpec): CheckedEntry {
  const [, backend] = /^rbd-(.*)/.exec(entry.section.toLowerCase()) ?? [];
  const isMissing = backend !== undefined && backends?.some(({ name }) => name === backend) === false;
  return isMissing ? { ...entry, lacksBackend: true } : entry;
}

function listEntries({ cr: { spec } }: Scope) {
  const ldapOptions = (spec.ldap ?? []).flatMap(({ options = [] }) => options);
  return [spec, ...(spec.nodeGroups ?? [])]
    .flatMap(({ extraConfig = [] }) => extraConfig)
    .map(({ section, key, value = '', values = [value], secretName }): CheckedEntry =>
      secretName === undefined
        ? { section, key, values }
        : { section, key, file: copyKey({ section, key, secretName }) },
    )
    .map((entry) => markMissingBackend(entry, spec))
    .concat(ldapOptions.map(({ key, value }) => ({ section: 'ldap', key, values: [value] })));
}

const entriesDigest = (scope: Scope): string => scope.digest(JSON.stringify(listEntries(scope)));
const requestDigest = (scope: Scope): string => entriesDigest(scope) + (candidatesDigest(scope) ?? '');

/** No other work waits for the Job if only a value in a Secret has changed, because the previous value stays in use. */
function tolerateNewValue(scope: Scope, { completed }: ResourceObservation): Report | undefined {
  if (completed || !hasAllCopies(scope)) return undefined;
  const isTolerated = isSameInputValue(scope.checkpoint.jobs[id]?.['extraConfig'], entriesDigest(scope));
  return isTolerated ? { impact: { completed: true, isTolerated } } : undefined;
}

/**
 * Returns the Secret `-extra-config`, the Job `-config-check` that reads it, the Secrets of the entries, and `configs`
 * with a gate. Put them in the first step, so that the migration and the workloads also wait for the check.
 */
export function checkedConfigResources<Spec extends ExtraConfigSpec>(
  configs: readonly ManagedResource<Spec>[],
  options: {
    readonly service: string;
    readonly image: (scope: RenderContext<Spec>) => string;
    readonly uid: number;
  } & Pick<ServiceDescriptor, 'backendSections'>,
): ManagedResource<Spec>[] {
  // The digest keeps a Pod that starts late from approving its own inputs with the entries of another edit.
  const input = withSecretOptions(
    configSecret<Spec>({
      id: 'extra-config',
      files: (scope) => ({
        [file]: [JSON.stringify({ digest: requestDigest(scope), entries: listEntries(scope) }, undefined, 1)],
        ...candidateFiles(scope),
      }),
      omitsTrustedCAs: true,
    }),
  );
  const job = jobResource<Spec>({
    id,
    role: 'check',
    after: input,
    inputs: (scope) => ({
      image: options.image(scope),
      extraConfig: entriesDigest(scope),
      ...omitUndefined({ secretValues: candidatesDigest(scope) }),
    }),
    container: (scope) => ({
      image: options.image(scope),
      user: options.uid,
      omitsDefaultSecrets: true,
      command: [
        kollaVenvBinary('python3'),
        configCheckScript,
        options.service,
        `${directory}/${file}`,
        requestDigest(scope),
        JSON.stringify(options.backendSections ?? {}),
      ],
      mounts: [
        { path: directory, secret: input.name(scope) },
        { path: '/tmp', empty: true },
      ],
    }),
    result: { type: unknownOptionsResult },
    rejects: { badOption: rejectField('extraConfig', 'ExtraConfigInvalid') },
  });
  const whileConfigured = (resource: ManagedResource<Spec>) =>
    optionalResource(resource, (scope) =>
      listEntries(scope).length > 0 && !isCheckSkipped(scope, 'config') ? undefined : 'extraConfig needs no check',
    );
  const check = whileConfigured(
    withReport(
      job,
      (scope, observation) => warnAboutUnknownOptions(scope, observation) ?? tolerateNewValue(scope, observation),
    ),
  );
  // A missing Secret has no previous configuration to protect.
  const untilChecked = waitingFor<Spec>('config-check', ({ scope, action }) =>
    action.verb === 'create' || scope.isSpecChecked === true || observeResource(scope, check).completed
      ? undefined
      : `Job/${job.name(scope)} to check extraConfig`,
  );
  const checks = [whileConfigured({ ...input, checksSpec: true }), check];
  return [...checks, ...secretOptionResources, ...configs.map((config) => withGates(config, untilChecked))];
}

/** Adds a condition if the check has found unknown options, and an Event when that result is new. */
function warnAboutUnknownOptions(scope: Scope, observation: ResourceObservation): Report | undefined {
  const newOutputs = observation.checkpointPatch?.jobOutputs;
  const result = unknownOptionsResult.read(scope, id, newOutputs && { jobOutputs: newOutputs });
  if (!observation.completed || result === undefined) return undefined;
  const entries = listEntries(scope);
  const names = result.unknown.map(({ index, closest }) => {
    const entry = entries[index];
    const suggestion = closest === undefined ? '' : ` (the closest option is [${closest.section}] ${closest.key})`;
    const hint = entry?.lacksBackend ? ' (spec.backends has no such backend)' : suggestion;
    return `[${entry?.section}] ${entry?.key}${hint}`;
  });
  const omitted = result.total - names.length;
  const more = omitted > 0 ? `, and ${omitted} more in the log of Job/${observation.involvedObject.name}` : '';
  const text = {
    reason: 'UnknownOptions',
    message: `The extraConfig of ${scope.kind}/${scope.name} has unknown options, which may have no effect: ${names.join(', ')}${more}`,
  };
  return {
    condition: { type: extraConfigConditionType, status: 'False', ...text, problem: warning },
    ...(newOutputs && { events: [{ type: 'Warning', ...text }] }),
  };
}
