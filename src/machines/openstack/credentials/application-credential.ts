import {
  changedJobInputs,
  isInvalidatedForNewData,
  isJobRunInvalidated,
  stripInvalidationMarker,
} from '../../engine/checkpoint.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { ApiEndpointSpec } from '../clients/api.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import {
  applicationCredentialSecretId,
  applicationCredentialName,
  keystoneDependencyUrl,
  keystoneUid,
  keystoneDataEntry,
} from '../clients/identity.ts';
import { kollaVenvBinary, configFileMounts } from '../pods/service-container.ts';
import { apiCABundleEnv } from '../tls/api-tls.ts';
import type { RotatableCredential } from './credential.ts';
import { dependencyImage } from '../pods/images.ts';
import { pythonProgram } from '../../engine/asset.ts';
import type { PythonProgram } from '../../engine/programs.ts';

interface KeystoneCredentialOptions extends Pick<RotatableCredential<unknown>, 'id'> {
  /** Names the credential in messages. */
  readonly noun: string;
  /** Returns the name of the current credential in Keystone. */
  readonly name: (scope: RenderContext<unknown>) => string;
  /** The Python program of the Jobs. Its arguments are the verb and `args`. */
  readonly script: PythonProgram;
  readonly args?: readonly string[];
}

/** Declares a credential that Jobs manage in Keystone with the password of the service user. */
export const keystoneCredential = ({
  id,
  noun,
  name,
  script,
  args = [],
}: KeystoneCredentialOptions): RotatableCredential<unknown> => ({
  id,
  keys: ['password'],
  issuerInputs: (scope) => {
    const keystone = scope.dependency('identity').name;
    const { jobs } = scope.checkpoint;
    // Include the `endpoint-create` Job's inputs, so that each run of that Job recreates the credential. The Job can
    // remove a role from the user, and Keystone then deletes all of the user's application credentials.
    const registration = stripInvalidationMarker(jobs['endpoint-create'] ?? {});
    const { password: login = '', public: _, ...endpointInputs } = registration;
    // The public URL does not affect the user, so this input keeps the value of the first run.
    const lastGrant = jobs[`${id}-grant`];
    const { public: url } = lastGrant ?? registration;
    const data = keystoneDataEntry.read(scope.checkpoint) ?? '';
    if (hasKeystoneUser(scope, keystone, lastGrant !== undefined && !isJobRunInvalidated(lastGrant)))
      return { ...endpointInputs, ...(url !== undefined && { public: url }), login, data };
    const involvedObject = { kind: 'Job', name: managedResourceName(scope, 'endpoint-create') };
    const message = `The ${noun} cannot be created until Job/${involvedObject.name} has completed`;
    return { blocked: { reason: 'Waiting', message, involvedObject } };
  },
  container: (scope, verb) => ({
    image: dependencyImage(scope, 'identity', 'keystone'),
    user: keystoneUid,
    servers: [new URL(keystoneDependencyUrl(scope)).host],
    command: [kollaVenvBinary('python3'), script, verb, ...args],
    env: {
      AUTH_URL: `${keystoneDependencyUrl(scope)}/v3`,
      SERVICE_USER: scope.kind.toLowerCase(),
      CREDENTIAL: name(scope),
      ...apiCABundleEnv(scope),
    },
    mounts: [
      ...configFileMounts(scope, {}),
      ...Object.entries({ 'service-password': 'service-password', secret: id }).map(([file, secretId]) => ({
        path: `/etc/catalog/${file}`,
        secret: managedResourceName(scope, secretId),
        file: 'password',
      })),
    ],
  }),
});

/**
 * Returns true if the service user exists in this Keystone with the current password. The result is based on the last
 * recorded `endpoint-create` Job. If the credential `isGranted`, that record stays usable while the Job registers a new
 * public URL.
 */
function hasKeystoneUser(scope: RenderContext<unknown>, keystone: string, isGranted: boolean): boolean {
  const lastRun = scope.checkpoint.jobs['endpoint-create'];
  const password =
    secretDigest(scope, { secret: managedResourceName(scope, 'service-password'), key: 'password' }) ?? '';
  if (lastRun === undefined || isInvalidatedForNewData(lastRun)) return false;
  const isChangingUrl = isGranted && lastRun['public'] !== (scope.cr.spec as ApiEndpointSpec).publicEndpoint;
  return (
    (isChangingUrl || !isJobRunInvalidated(lastRun)) &&
    changedJobInputs(lastRun, { ...lastRun, keystone, password }).length === 0
  );
}

/**
 * The Keystone application credential that the Pods of a service authenticate with. Only Jobs read the service user's
 * password, which can create and delete application credentials.
 */
export const applicationCredential = keystoneCredential({
  id: applicationCredentialSecretId,
  noun: 'application credential',
  name: applicationCredentialName,
  script: pythonProgram(import.meta.url, 'scripts/application_credential.py'),
});
