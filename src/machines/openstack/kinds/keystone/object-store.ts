/** Registers an existing Ceph RGW in the catalog, and checks that it accepts Keystone tokens (ADR 23). */

import * as z from 'zod';
import { extractCertificates } from '../../../../kube/pem.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { hasJobFailed } from '../../../engine/status/severity.ts';
import { verifyDatabaseDataID } from '../../database/database.ts';
import { imageFor } from '../../pods/images.ts';
import { ownServiceUrl } from '../../clients/api.ts';
import { catalogScript } from '../../service/catalog.ts';
import type { BaseServiceSpec } from '../../service/service-spec.ts';
import { keystoneAdminPasswordRef, keystoneApiPort, keystoneUid, type KeystoneSpec } from '../../clients/identity.ts';
import { configFileMounts, kollaVenvBinary } from '../../pods/service-container.ts';
import { secretDigest, userSecret } from '../../../resources/data/secret.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import type { IdentityCheck } from './identity-check.ts';
import { objectStoreCheckName, objectStoreUser, type ObjectStoreSpec } from '../../service/object-store-spec.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { definePolicyDefaults } from '../../service/policy.ts';
import { observeResource } from '../../../engine/gate.ts';
import { causeOf } from '../../../engine/report.ts';
import { withReport } from '../../../resources/refinement.ts';

type Spec = BaseServiceSpec & KeystoneSpec & { readonly objectStore?: ObjectStoreSpec | undefined };
type Scope = RenderContext<Spec>;

const id = 'object-store';
/** Exists while the catalog can list RGW. */
const registrationEntry = defineEntry(id, 'data', z.literal(true));

/** The role of RGW. The usual role `service` would also let it change the ports and allocations of every project. */
const validatorRole = 'token-validator';

/** Adds the role of RGW to Keystone's default rules for Swift tokens and S3 signatures. */
export const objectStorePolicy = definePolicyDefaults<Spec>(
  'keystone',
  ({ objectStore }) => objectStore !== undefined,
  {
    'identity:validate_token': `rule:service_admin_or_token_subject or (role:reader and system_scope:all) or role:${validatorRole}`,
    'identity:s3tokens_validate': `rule:service_or_admin or role:${validatorRole}`,
  },
);

function endpointsOf({ publicURL, internalURL = publicURL, accountInURL }: ObjectStoreSpec) {
  const path = accountInURL ? '/swift/v1/AUTH_%(project_id)s' : '/swift/v1';
  return { url: internalURL + path, public: publicURL + path };
}

const passwordRef = ({ secretName }: ObjectStoreSpec) => ({ secret: secretName, key: 'password' });

/** Returns true if the Job must register RGW, or must remove an earlier registration. */
const isJobNeeded = ({ cr, checkpoint }: Scope): boolean =>
  cr.spec.objectStore !== undefined || registrationEntry.read(checkpoint) === true;

/** Returns the files of the Job for the `-config` Secret. `catalog.py` defines the format of the entry. */
export function objectStoreFiles(scope: Scope): FileTemplates {
  if (!isJobNeeded(scope)) return {};
  const { objectStore, region } = scope.cr.spec;
  const entry = {
    auth_url: `${ownServiceUrl(scope, 'api', keystoneApiPort)}/v3`,
    region,
    type: 'object-store',
    name: objectStoreUser,
    // The check sends its token to RGW. It needs its own user, because a token can be exchanged for any role of its user.
    isolated_users: { [objectStoreUser]: validatorRole, [objectStoreCheckName]: objectStoreCheckName },
    ...(objectStore && endpointsOf(objectStore)),
    owner: `${scope.kind} ${scope.namespace}/${scope.name}`,
  };
  return { 'catalog.json': [JSON.stringify(entry)] };
}

const passwordSecret = userSecret<Spec>({
  id: `${id}-password`,
  name: ({ objectStore }) => objectStore?.secretName,
  key: 'password',
  field: 'objectStore.secretName',
});

const job = jobResource<Spec>({
  id,
  role: 'background',
  inputs: (scope) => {
    const database = verifyDatabaseDataID(scope);
    if (typeof database !== 'string') return database;
    const { objectStore } = scope.cr.spec;
    if (objectStore === undefined) return { database, action: 'remove' };
    const secret = observeResource(scope, passwordSecret);
    if (secret.health !== 'ready') return { blocked: causeOf(secret) };
    const password = secretDigest(scope, { ...passwordRef(objectStore), providedBy: 'user' }) ?? '';
    return { database, action: 'create', ...endpointsOf(objectStore), password };
  },
  container: (scope) => {
    const { objectStore } = scope.cr.spec;
    const passwords = {
      'admin-password': keystoneAdminPasswordRef(scope.name, scope.cr.spec),
      ...(objectStore && { 'service-password': passwordRef(objectStore) }),
    };
    return {
      image: imageFor(scope, 'keystone'),
      user: keystoneUid,
      servers: [new URL(ownServiceUrl(scope, 'api', keystoneApiPort)).host],
      command: [kollaVenvBinary('python3'), catalogScript, objectStore ? 'create' : 'remove'],
      env: { ...apiCABundleEnv(scope) },
      mounts: [
        ...configFileMounts(scope, { '/etc/catalog/catalog.json': 'catalog.json' }),
        ...Object.entries(passwords).map(([name, { secret, key }]) => ({
          path: `/etc/catalog/${name}`,
          secret,
          file: key,
        })),
      ],
    };
  },
});

const registration = optionalResource(
  withReport(job, ({ cr }, { completed }) => {
    const entries = registrationEntry.write(cr.spec.objectStore && true);
    if (completed) return { checkpointPatch: { entries } };
    // Record the registration before the Job exists, so that even an interrupted run is followed by a removal.
    return cr.spec.objectStore && { writeAhead: { entries } };
  }),
  (scope) => (isJobNeeded(scope) ? undefined : 'spec.objectStore is not set'),
);

/** The check behind the `ObjectStoreAvailable` condition. */
export const objectStoreCheck: IdentityCheck<Spec> = {
  type: 'object-store',
  conditionType: 'ObjectStoreAvailable',
  availableMessage: 'RGW is in the catalog and accepts Keystone tokens',
  sources: ({ objectStore }) =>
    objectStore === undefined
      ? []
      : [
          [
            JSON.stringify({
              url: endpointsOf(objectStore).url,
              user: objectStoreCheckName,
              project: objectStoreUser,
              ca: objectStore.caBundle && extractCertificates(objectStore.caBundle),
            }),
          ],
        ],
  password: ({ objectStore }) => objectStore && passwordRef(objectStore),
  setup: [{ ...passwordSecret, isBackground: true }, registration],
  findPendingSetup: (scope) => {
    const observation = observeResource(scope, registration);
    const { completed, message } = observation;
    if (completed) return undefined;
    const secret = observeResource(scope, passwordSecret);
    if (!secret.completed) return { status: 'False', reason: secret.reason, message: secret.message };
    return hasJobFailed(observation)
      ? { status: 'False', reason: 'ObjectStoreRegistrationFailed', message }
      : { status: 'Unknown', reason: 'Waiting', message };
  },
  describeProblem: ({ objectStore }, cause) => {
    const field = `spec.objectStore.${objectStore?.internalURL === undefined ? 'publicURL' : 'internalURL'}`;
    const server = `RGW at ${objectStore?.internalURL ?? objectStore?.publicURL}`;
    if (cause === 'unreachable')
      return {
        reason: 'ObjectStoreUnreachable',
        message: `${server} does not respond. Check ${field}, spec.objectStore.caBundle and the gateway`,
      };
    if (cause === 'rejected')
      return {
        reason: 'ObjectStoreTokenRejected',
        message: `${server} rejects a valid Keystone token. Configure RGW with the output of 'kubectl openstack rgw-config', including the password in Secret/${objectStore?.secretName} (spec.objectStore.secretName)`,
      };
    if (cause !== 'misconfigured') return undefined;
    return {
      reason: 'ObjectStorePathMismatch',
      message: `${server} does not serve the Swift API at the path in the catalog. Check ${field}, and that spec.objectStore.accountInURL equals the RGW option rgw_swift_account_in_url`,
    };
  },
};
