/**
 * Policy overrides (ADR 9). A Job checks `spec.policyOverrides` with the service's own oslo.policy and default rules.
 * The operator writes the overrides to the Secret `-policy`, which the Pods mount, only after that Job has succeeded.
 */

import * as z from 'zod';
import {
  expandInstances,
  type FileTemplates,
  type ManagedResource,
  type ActionGate,
} from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { celValidations, patternStringField } from '../../resources/field-validation.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { configSecret } from '../config/config-secret.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { isCheckSkipped, rejectField } from '../../resources/workloads/change-checks.ts';
import { withGates, waitingFor, observeResource } from '../../engine/gate.ts';
import { pythonProgram } from '../../engine/asset.ts';

const ruleNamePattern = /^[A-Za-z][\w.:*/-]*$/;

export const policyOverridesField = z
  .record(
    z.string().max(128).regex(ruleNamePattern),
    patternStringField(
      1024,
      /^\s*[!-~][^\x00]*$/,
      "a rule must not be empty. Use '@' to allow every user, or '!' to deny every user",
    ),
  )
  .optional()
  .meta({
    maxProperties: 256,
    ...celValidations({
      rule: `self.all(key, key.size() <= 128 && key.matches(r'${ruleNamePattern.source}'))`,
      message:
        'each rule name must start with a letter, and have at most 128 letters, digits and the characters _ . : * / -',
    }),
  })
  .describe(
    'Rules that replace the default API policy of the service, by rule name, as in policy.yaml. A Job checks them before any Pod reads them.',
  );

export interface PolicySpec {
  readonly policyOverrides?: Readonly<Record<string, string>> | undefined;
}

type Scope = RenderContext<PolicySpec>;

const policyCheckId = 'policy-check';
const secretId = 'policy';
const fileName = 'policy.yaml';

const checkScript = pythonProgram(import.meta.url, 'scripts/check_policy.py');

/**
 * Returns the lines of `policy.yaml`. Characters outside printable ASCII are escaped. `$` is escaped too, because the
 * lines are passed as container arguments, in which Kubernetes expands `$(NAME)`.
 */
function renderPolicyLines({ policyOverrides = {} }: PolicySpec): string[] {
  const escape = (character: string) => `\\U${(character.codePointAt(0) ?? 0).toString(16).padStart(8, '0')}`;
  const quote = (text: string) => `"${text.replaceAll(/[^ -~]|["$\\]/gu, escape)}"`;
  return Object.entries(policyOverrides)
    .map(([name, rule]) => `${quote(name)}: ${quote(rule)}`)
    .sort();
}

/**
 * Returns the `python3` arguments that run `check_policy.py`. Each policy rule is a separate argument, because Linux
 * limits one argument to 128 KiB.
 */
export function policyCheckArguments(service: string, spec: PolicySpec): string[] {
  return [checkScript, service, ...renderPolicyLines(spec)];
}

const hasOverrides = ({ cr }: Scope): boolean => Object.keys(cr.spec.policyOverrides ?? {}).length > 0;
const renderPolicy = ({ cr }: Scope): string =>
  ['# spec.policyOverrides', ...renderPolicyLines(cr.spec), ''].join('\n');
const policyFiles = (scope: Scope): FileTemplates => ({ [fileName]: [renderPolicy(scope)] });

/**
 * Returns the mount of `policy.yaml`, or an empty list if there are no policy overrides. The file is mounted in the
 * directory of `configPath`, where oslo.policy finds it.
 */
export function policyMounts(scope: Scope, configPath: string) {
  const path = `${configPath.slice(0, configPath.lastIndexOf('/'))}/${fileName}`;
  return hasOverrides(scope) ? [{ path, secret: managedResourceName(scope, secretId), file: fileName }] : [];
}

/**
 * Declares the rules with which the operator replaces defaults of a service. Add `files` to the `-config` Secret and
 * `mountedFiles` to the API. oslo.policy prefers this file to `policy.yaml`, so it omits the rules that the user sets.
 */
export function definePolicyDefaults<Spec extends PolicySpec>(
  service: string,
  isEnabled: (spec: Spec) => boolean,
  rules: Readonly<Record<string, string>>,
) {
  const key = 'policy-defaults.yaml';
  return {
    files: (spec: Spec): FileTemplates => {
      const kept = Object.entries(rules).filter(([name]) => spec.policyOverrides?.[name] === undefined);
      const lines = renderPolicyLines({ policyOverrides: Object.fromEntries(kept) });
      return isEnabled(spec) ? { [key]: [['# Defaults of the operator', ...lines, ''].join('\n')] } : {};
    },
    mountedFiles: (spec: Spec) => (isEnabled(spec) ? { [`/etc/${service}/policy.d/${key}`]: key } : {}),
  };
}

/** Adds `spec.policyOverrides` to a workload's configuration digest, so that a policy change restarts its Pods. */
export function withPolicyDigest(scope: Scope, configDigest: string): string {
  return hasOverrides(scope) ? scope.digest(configDigest + renderPolicy(scope)) : configDigest;
}

/**
 * Declares the Job `-policy-check` and the Secret `-policy`. Put them in the first step, so that invalid overrides also
 * stop an upgrade before it migrates the database.
 */
export function policyResources<Spec extends PolicySpec>(options: {
  /** The oslo.policy namespace of the service, such as `nova`. */
  readonly service: string;
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  /** The workloads that may mount the Secret. */
  readonly workloads: readonly ManagedResource<Spec>[];
}): ManagedResource<Spec>[] {
  const job = jobResource<Spec>({
    id: policyCheckId,
    role: 'check',
    rejects: { badRule: rejectField('spec.policyOverrides', 'PolicyInvalid') },
    inputs: (scope) => ({ image: options.image(scope), policy: scope.digest(renderPolicy(scope)) }),
    container: (scope) => ({
      image: options.image(scope),
      user: options.uid,
      omitsDefaultSecrets: true,
      command: [kollaVenvBinary('python3'), ...policyCheckArguments(options.service, scope.cr.spec)],
      mounts: [{ path: '/tmp', empty: true }],
    }),
  });
  const secret = withGates(
    configSecret<Spec>({ id: secretId, files: policyFiles }),
    waitingFor('policy-check', ({ scope }) =>
      scope.isSpecChecked === true || isCheckSkipped(scope, 'config') || observeResource(scope, job).completed
        ? undefined
        : `Job/${job.name(scope)} to check spec.policyOverrides`,
    ),
  );
  const whileOverridden = (resource: ManagedResource<Spec>) =>
    optionalResource(resource, (scope) => (hasOverrides(scope) ? undefined : 'spec.policyOverrides has no rules'));
  const skippable = optionalResource(job, (scope) =>
    isCheckSkipped(scope, 'config') ? 'The check of spec.policyOverrides is skipped' : undefined,
  );
  return [whileOverridden(skippable), keepWhileMounted(whileOverridden(secret), options.workloads)];
}

/** Postpones the deletion of an unneeded Secret until the workloads have rolled out. Old Pods need it to restart. */
function keepWhileMounted<Spec>(
  secret: ManagedResource<Spec>,
  workloads: readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  const until: ActionGate<Spec>['until'] = ({ scope, action, observation }) => {
    const isRemoval = action.verb === 'delete' && observation.isUnneeded === true;
    return isRemoval && findUnsettled(scope, expandInstances(workloads, scope)) !== undefined ? {} : undefined;
  };
  return withGates(secret, { name: 'rollout', until });
}
