/**
 * The Deployments that monitor the LDAP directories, the OpenID Connect provider and the object store. The first two also
 * apply the `mapping` of the spec, which grants roles to external users. Each reports its own condition. None
 * affects Ready, because local users and the other services work without the external servers.
 */

import type { ConditionInput } from '../../../engine/kind.ts';
import { warning } from '../../../engine/status/problem.ts';
import type { FileTemplates, ManagedResource, ResourceObservation } from '../../../engine/managed-resource.ts';
import { type RenderContext } from '../../../engine/render-context.ts';
import type { SecretTemplate, SecretValueRef } from '../../../engine/secret-template.ts';
import { ownServiceUrl } from '../../clients/api.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { getDatabaseInstanceID } from '../../database/database.ts';
import type { BaseServiceSpec } from '../../service/service-spec.ts';
import { keystoneAdminPasswordRef, keystoneApiPort, keystoneUid, type KeystoneSpec } from '../../clients/identity.ts';
import { imageFor } from '../../pods/images.ts';
import { configFileMounts, kollaVenvBinary } from '../../pods/service-container.ts';
import { findUnsettled } from '../../../resources/unsettled.ts';
import { optionalWorkload } from '../../../resources/optional-resource.ts';
import { minimalResourceRequests, passedCheckReadiness, restrictedPodSpec } from '../../../resources/pods/pod-spec.ts';
import { isPodTerminating, listComponentPods } from '../../../resources/pods/pods.ts';
import { secretDigest } from '../../../resources/data/secret.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import { waitingFor, withGates, observeResource } from '../../../engine/gate.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { failureResult } from '../../../resources/pods/result.ts';
import { severityOf } from '../../../engine/status/severity.ts';

/** The codes of `check_identity.py`. */
const causes = ['unreachable', 'rejected', 'misconfigured', 'mappingFailed', 'degraded'] as const;

type Problem = Pick<ResourceObservation, 'reason' | 'message'>;

/** Defines the health check for one type of external server. */
export interface IdentityCheck<Spec> {
  readonly type: 'ldap' | 'oidc' | 'object-store';
  readonly conditionType: string;
  readonly availableMessage: string;
  /** Returns the JSON settings of each directory or provider. If the list is empty, the check does not run. */
  readonly sources: (spec: Spec) => readonly SecretTemplate[];
  /**
   * The CA file that verifies the servers: its key in the config Secret and its mount path. `render` returns no file if
   * the spec has no CA.
   */
  readonly caFile?: { readonly key: string; readonly path: string; readonly render: (spec: Spec) => FileTemplates };
  /** Returns the password with which the check logs in to Keystone. Defaults to the admin password. */
  readonly password?: (spec: Spec) => { readonly secret: string; readonly key: string } | undefined;
  /** The resources that set the server up in Keystone. They must not affect the readiness of Keystone. */
  readonly setup?: readonly ManagedResource<Spec>[];
  /** Returns the condition to report while the setup of the server is incomplete. The check waits for the setup. */
  readonly findPendingSetup?: (scope: RenderContext<Spec>) => Omit<ConditionInput, 'type'> | undefined;
  /** Returns the condition reason and message for a failure of the directory or provider at `index` in `sources`. */
  readonly describeProblem: (spec: Spec, cause: (typeof causes)[number], index: number) => Problem | undefined;
}

type CheckSpec = BaseServiceSpec & KeystoneSpec;

export const checkScript = pythonProgram(import.meta.url, 'scripts/check_identity.py');
const settingsPath = '/etc/keystone/check.json';

/** Returns the JSON text of `settings` with the additional field `secret`. `settings` must not be empty. */
export function jsonWithSecret(settings: object, secret: SecretValueRef | undefined): SecretTemplate {
  return [`${JSON.stringify(settings).slice(0, -1)},"secret":"`, secret ?? '', '"}'];
}

/** Returns the configuration files, the Deployments and the status conditions of the checks. */
export function identityChecks<Spec extends CheckSpec>(checks: readonly IdentityCheck<Spec>[]) {
  const defined = checks.map(defineCheck);
  return {
    files: (scope: RenderContext<Spec>): FileTemplates =>
      Object.fromEntries(defined.flatMap(({ files }) => Object.entries(files(scope)))),
    conditions: (scope: RenderContext<Spec>) => defined.flatMap(({ condition }) => condition(scope) ?? []),
    /**
     * Returns the `bootstrap` Job, followed by the resources of the checks. They wait for that Job, because they log in as
     * the admin user. They also wait for the API rollout, because the API Pods must have loaded the current settings.
     */
    after: (earlier: readonly ManagedResource<Spec>[], bootstrap: ManagedResource<Spec>): ManagedResource<Spec>[] => {
      const awaited = [...earlier.filter(({ id }) => id === 'config' || id === 'api'), bootstrap];
      const gate = waitingFor<Spec>('keystone-api', ({ scope }) => findUnsettled(scope, awaited) && 'the Keystone API');
      const resources = defined.flatMap(({ resource }, index) => [...(checks[index]?.setup ?? []), resource]);
      return [bootstrap, ...resources.map((resource) => withGates(resource, gate))];
    },
  };
}

function defineCheck<Spec extends CheckSpec>(check: IdentityCheck<Spec>) {
  const id = `${check.type}-check`;
  const settingsKey = `${id}.json`;
  const isEnabled = (spec: Spec): boolean => spec.replicas > 0 && check.sources(spec).length > 0;
  const files = ({ cr }: RenderContext<Spec>): FileTemplates => {
    if (!isEnabled(cr.spec)) return {};
    const sources = check.sources(cr.spec).flatMap((source, index) => [index === 0 ? '[' : ',', ...source]);
    return { [settingsKey]: [...sources, ']'], ...check.caFile?.render(cr.spec) };
  };
  const passwordRef = (scope: RenderContext<Spec>) =>
    check.password?.(scope.cr.spec) ?? keystoneAdminPasswordRef(scope.name, scope.cr.spec);
  const deployment = deploymentResource<Spec>({
    id,
    replicas: () => 1,
    // Stop the old Pod first. Two Pods with different role mappings would revert each other's changes in Keystone.
    strategy: 'Recreate',
    image: (scope) => imageFor(scope, 'keystone'),
    isAuxiliary: true,
    isUnrecorded: true,
    config: (scope) => {
      const password = secretDigest(scope, { ...passwordRef(scope), providedBy: 'user' });
      return scope.digest(JSON.stringify([configSourceDigest(scope, files), password, getDatabaseInstanceID(scope)]));
    },
    pod: (scope) => {
      const { key = '', path = '' } = check.caFile ?? {};
      return restrictedPodSpec(scope, {
        name: id,
        image: imageFor(scope, 'keystone'),
        user: keystoneUid,
        command: [kollaVenvBinary('python3'), '-u', '-Wignore', checkScript, check.type, settingsPath],
        servers: [],
        env: {
          OS_AUTH_URL: `${ownServiceUrl(scope, 'api', keystoneApiPort)}/v3`,
          OS_PASSWORD: passwordRef(scope),
          ...apiCABundleEnv(scope),
        },
        mounts: configFileMounts(scope, { [settingsPath]: settingsKey, ...(key in files(scope) && { [path]: key }) }),
        ...passedCheckReadiness,
        requests: minimalResourceRequests,
        // Ignore `spec.resources`, because those requests and limits are sized for the API.
        scheduling: { ...scope.cr.spec, resources: undefined },
      });
    },
  });
  // Without `desiredImage`, a check that fails because an external server is down does not delay an upgrade of Keystone.
  const { desiredImage: _, ...workload } = optionalWorkload(
    withGates(
      deployment,
      waitingFor('registration', ({ scope }) => check.findPendingSetup?.(scope) && 'its registration in Keystone'),
    ),
    isEnabled,
  );
  const condition = (scope: RenderContext<Spec>): ConditionInput | undefined => {
    const state =
      check.findPendingSetup?.(scope) ??
      (isEnabled(scope.cr.spec) ? assessCheck(scope, check, id, observeResource(scope, workload)) : undefined);
    return state && { type: check.conditionType, ...(state.status === 'False' && { problem: warning }), ...state };
  };
  return { files, condition, resource: { ...workload, isBackground: true as const } };
}

/** Derives the condition of a check from its Deployment and its Pod's result. */
function assessCheck<Spec>(
  scope: RenderContext<Spec>,
  check: IdentityCheck<Spec>,
  id: string,
  observation: ResourceObservation,
): Omit<ConditionInput, 'type'> {
  const { health, action, message } = observation;
  const unknown = { status: 'Unknown', reason: 'Waiting' } as const;
  if (action !== undefined)
    return { ...unknown, message: 'The check starts when the Keystone API runs with the current settings' };
  if (health === 'ready') return { status: 'True', reason: 'Available', message: check.availableMessage };
  // Read the cause from the container's last result, because the script reports each new problem by exiting. Do not
  // use `findPodFailure`, which would ignore that exit if a busy kubelet is slow to mark the Pod as unready.
  const pod = listComponentPods(scope, id).find((each) => each.status?.phase === 'Running' && !isPodTerminating(each));
  const result = failureResult.ofContainer(pod, id);
  const cause = causes.find((code) => code === result?.code);
  const problem = result && cause && check.describeProblem(scope.cr.spec, cause, result.params.index);
  if (problem === undefined)
    return { ...unknown, message, ...(severityOf(observation) !== 'Planned' && { problem: warning }) };
  const status = cause === 'degraded' ? 'True' : 'False';
  const detail = result?.message.split('\n').at(-1);
  return { status, ...problem, problem: warning, ...(detail && { message: `${problem.message}. Details: ${detail}` }) };
}
