/**
 * The Deployments that apply the mappings of LDAP and OpenID Connect, and that watch the external servers. Each has its
 * own condition and does not affect Ready, because local users and the other services do not need those servers.
 */

import { asset } from '../../engine/asset.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import type { FileTemplates, ManagedResource, Observation } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate, SecretValueRef } from '../../engine/secret-template.ts';
import { ownServiceUrl } from '../../openstack/api.ts';
import { configSourceDigest } from '../../openstack/config-secret.ts';
import { getDatabaseInstanceID } from '../../openstack/database.ts';
import type { BaseServiceSpec } from '../../openstack/define-service-kind.ts';
import { keystoneAdminPasswordRef, keystoneApiPort, keystoneUid, type KeystoneSpec } from '../../openstack/identity.ts';
import { imageFor } from '../../openstack/images.ts';
import { withKeystoneClient } from '../../openstack/keystone-client-script.ts';
import { configFileMounts, kollaVenvBinary } from '../../openstack/service-container.ts';
import { findUnsettled, withHold } from '../../resources/hold.ts';
import { optionalWorkload } from '../../resources/optional-resource.ts';
import { minimalResourceRequests, restrictedPodSpec } from '../../resources/pod-spec.ts';
import { isPodTerminating, listComponentPods } from '../../resources/pods.ts';
import { secretDigest } from '../../resources/secret.ts';
import { deploymentResource } from '../../resources/workload.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';

/** The causes by their number in `check_identity.py`. */
const causes = { 1: 'unreachable', 2: 'rejected', 3: 'misconfigured', 4: 'mappingFailed' } as const;

type Problem = Pick<Observation, 'reason' | 'message'>;

/** Describes the check of one type of external identity source. */
export interface IdentityCheck<Spec> {
  readonly type: 'ldap' | 'oidc';
  readonly conditionType: string;
  readonly availableMessage: string;
  /** Returns the settings of each source as a JSON object. The check does not run without sources. */
  readonly sources: (spec: Spec) => readonly SecretTemplate[];
  /** The CA file of the sources. `render` returns no file if the spec has no CA. */
  readonly caFile: { readonly key: string; readonly path: string; readonly render: (spec: Spec) => FileTemplates };
  /** Describes a problem of the source at `index`. */
  readonly describeProblem: (spec: Spec, cause: (typeof causes)[keyof typeof causes], index: number) => Problem;
}

type CheckSpec = BaseServiceSpec & KeystoneSpec;

const checkScript = withKeystoneClient(asset(import.meta.url, 'scripts/check_identity.py'));
const settingsPath = '/etc/keystone/check.json';

/** Returns the JSON text of `settings` with the additional field `secret`. `settings` must not be empty. */
export function jsonWithSecret(settings: object, secret: SecretValueRef): SecretTemplate {
  return [`${JSON.stringify(settings).slice(0, -1)},"secret":"`, secret, '"}'];
}

/** Returns the files, the Deployments and the conditions of the checks. */
export function identityChecks<Spec extends CheckSpec>(checks: readonly IdentityCheck<Spec>[]) {
  const defined = checks.map(defineCheck);
  return {
    files: (scope: RenderContext<Spec>): FileTemplates =>
      Object.fromEntries(defined.flatMap(({ files }) => Object.entries(files(scope)))),
    conditions: (scope: RenderContext<Spec>) => defined.flatMap(({ condition }) => condition(scope) ?? []),
    /**
     * Returns `bootstrap` and the checks. A check starts only when `bootstrap` and the API are up to date, because it
     * logs in as the admin user and needs API Pods that have loaded the current settings.
     */
    after: (deployed: readonly ManagedResource<Spec>[], bootstrap: ManagedResource<Spec>): ManagedResource<Spec>[] => {
      const awaited = [...deployed.filter(({ id }) => id === 'api'), bootstrap];
      return [bootstrap, ...defined.map(({ resource }) => holdUntilSettled(resource, awaited))];
    },
  };
}

function holdUntilSettled<Spec>(resource: ManagedResource<Spec>, awaited: readonly ManagedResource<Spec>[]) {
  const isHeld = (scope: RenderContext<Spec>) => findUnsettled(scope, awaited) !== undefined;
  return withHold(resource, isHeld, () => 'the Keystone API');
}

function defineCheck<Spec extends CheckSpec>(check: IdentityCheck<Spec>) {
  const id = `${check.type}-check`;
  const settingsKey = `${id}.json`;
  const isEnabled = (spec: Spec): boolean => spec.replicas > 0 && check.sources(spec).length > 0;
  const files = ({ cr }: RenderContext<Spec>): FileTemplates => {
    if (!isEnabled(cr.spec)) return {};
    const sources = check.sources(cr.spec).flatMap((source, index) => [index === 0 ? '[' : ',', ...source]);
    return { [settingsKey]: [...sources, ']'], ...check.caFile.render(cr.spec) };
  };
  const adminPassword = (scope: RenderContext<Spec>) => keystoneAdminPasswordRef(scope.name, scope.cr.spec);
  const deployment = deploymentResource<Spec>({
    id,
    replicas: () => 1,
    // Two Pods with different mappings would revert each other's changes.
    strategy: 'Recreate',
    image: (scope) => imageFor(scope, 'keystone'),
    isAuxiliary: true,
    config: (scope) => {
      const password = secretDigest(scope, { ...adminPassword(scope), providedBy: 'user' });
      return scope.digest(JSON.stringify([configSourceDigest(scope, files), password, getDatabaseInstanceID(scope)]));
    },
    pod: (scope) => {
      const { key, path } = check.caFile;
      return restrictedPodSpec(scope, {
        name: id,
        image: imageFor(scope, 'keystone'),
        user: keystoneUid,
        command: [kollaVenvBinary('python3'), '-u', '-Wignore', '-c', checkScript, check.type, settingsPath],
        env: {
          OS_AUTH_URL: `${ownServiceUrl(scope, 'api', keystoneApiPort)}/v3`,
          OS_PASSWORD: adminPassword(scope),
          ...apiCABundleEnv(scope),
        },
        mounts: configFileMounts(scope, { [settingsPath]: settingsKey, ...(key in files(scope) && { [path]: key }) }),
        readiness: { exec: { command: ['test', '-e', '/tmp/passed'] }, periodSeconds: 5, timeoutSeconds: 5 },
        requests: minimalResourceRequests,
        // The requests and limits in the spec are sized for the API.
        scheduling: { ...scope.cr.spec, resources: undefined },
      });
    },
  });
  // The check is not part of the upgrade or of the checkpoint, because it must never delay them.
  const { desiredImage: _, ...workload } = optionalWorkload(deployment, isEnabled);
  const observe = cachedPerContext((scope: RenderContext<Spec>): Observation => {
    const { checkpointPatch: __, ...observation } = workload.observe(scope);
    return { ...observation, nonBlocking: true, isUnneeded: true };
  });
  const condition = (scope: RenderContext<Spec>): ConditionInput | undefined =>
    isEnabled(scope.cr.spec)
      ? { type: check.conditionType, ...assessCheck(scope, check, id, observe(scope)) }
      : undefined;
  return { files, condition, resource: { ...workload, observe } };
}

/** Translates the state of the check's Deployment and the exit code of its Pod. */
function assessCheck<Spec>(
  scope: RenderContext<Spec>,
  check: IdentityCheck<Spec>,
  id: string,
  { health, action, message }: Observation,
): Omit<ConditionInput, 'type'> {
  const unknown = { status: 'Unknown', reason: 'Waiting' } as const;
  if (action !== undefined)
    return { ...unknown, message: 'The check starts when the Keystone API runs with the current settings' };
  if (health === 'ready') return { status: 'True', reason: 'Available', message: check.availableMessage };
  // The script becomes unready only by exiting, so its last exit is the cause. `findPodFailure` would ignore that exit
  // if a busy kubelet marks the Pod as unready late.
  const pod = listComponentPods(scope, id).find((each) => each.status?.phase === 'Running' && !isPodTerminating(each));
  const { state, lastState } = pod?.status?.containerStatuses?.find(({ name }) => name === id) ?? {};
  const { exitCode = 0, message: log } = state?.terminated ?? lastState?.terminated ?? {};
  const [, cause] = Object.entries(causes).find(([code]) => Number(code) === Math.floor(exitCode / 10)) ?? [];
  if (cause === undefined) return { ...unknown, message };
  const problem = check.describeProblem(scope.cr.spec, cause, exitCode % 10);
  const detail = log?.trim().split('\n').at(-1);
  return { status: 'False', ...problem, ...(detail && { message: `${problem.message}. Details: ${detail}` }) };
}
