/** The resources of a MariaDB with `spec.external`, which checks a server instead of running one (ADR 14). */

import { Builtin } from '../../../../kube/object.ts';
import type { CelValidationRule } from '../../../engine/kind.ts';
import type { FileTemplates, ManagedResource, Report } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, cachedPerContext } from '../../../engine/render-context.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { mysqlUid, qualifiedDatabaseName } from '../../database/database.ts';
import {
  externalServerCommand,
  formatExternalDataID,
  isDataIDOfServer,
  parseExternalDataID,
  type ExternalServer,
} from '../../clients/external-server.ts';
import { imageFor } from '../../pods/images.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { generatedSecret, secretDigest, userSecret } from '../../../resources/data/secret.ts';
import { recordDataID } from '../../../resources/data/volume.ts';
import { wrapWithInstances } from '../../../resources/for-each.ts';
import { optionalResource, optionalWorkload } from '../../../resources/optional-resource.ts';
import {
  minimalResourceRequests,
  passedCheckReadiness,
  restrictedPodSpec,
  type PodScheduling,
} from '../../../resources/pods/pod-spec.ts';
import { findUnsettled } from '../../../resources/unsettled.ts';
import { diagnoseCheck, type CheckFailure } from '../../../resources/workloads/check-failure.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { CertificateSecretID } from '../../tls/certificate-secrets.ts';
import { selectByCode, type Failure } from '../../../resources/pods/result.ts';
import type { Blocker } from '../../../engine/gate.ts';
import { withReport, withVariant, withPrecondition } from '../../../resources/refinement.ts';
import type { ProtectedField } from '../../../engine/protected-field.ts';

interface ExternalSpec extends ImageSpec, PodScheduling {
  readonly external?: ExternalServer | undefined;
}

type Scope = RenderContext<ExternalSpec>;

export const isExternal = (spec: Pick<ExternalSpec, 'external'>): boolean => spec.external !== undefined;

const serverFields = ['spread', 'extraConfig', 'storage.storageClassName'];

export const externalField: ProtectedField = {
  path: 'external',
  rule: 'has(self.external) == has(oldSelf.external)',
  message:
    'external must not be added or removed, because the operator does not move the databases. To move them, see the page "Use an external database" in the documentation',
  allows: (before, after) => before === after,
};

/** The control plane omits a rule that mentions `galeraEnabled`, and has its own rule for that field. */
export const externalServerRules: readonly CelValidationRule[] = [
  { rule: '!has(self.external) || !self.galeraEnabled', message: 'galeraEnabled must be false if external is set' },
  {
    rule: `!has(self.external) || ((!has(self.replicas) || self.replicas == 1) && string(self.storage.size) == '10Gi' && ${serverFields.map((field) => `!has(self.${field})`).join(' && ')})`,
    message:
      'replicas, storage, spread and extraConfig must be omitted if external is set, because the operator runs no database server',
  },
  {
    rule: '!has(self.external) || (!has(self.serviceLabels) && !has(self.serviceAnnotations))',
    message:
      'serviceLabels and serviceAnnotations must be omitted if external is set, because the server has no Service',
  },
];

/** Omits a resource of the database server if the server is external. */
export function unlessExternal<Spec extends ExternalSpec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return wrapWithInstances(resource, (each) =>
    optionalResource(each, ({ cr }) => (isExternal(cr.spec) ? 'The database server is external' : undefined)),
  );
}

export const externalServerSecrets: readonly ManagedResource<ExternalSpec>[] = [
  userSecret({
    id: 'external-password',
    name: ({ external }) => external?.secretName,
    key: 'password',
    field: 'external.secretName',
  }),
  userSecret({
    id: 'external-ca',
    name: ({ external }) => external?.caSecretName,
    key: 'ca.crt',
    field: 'external.caSecretName',
  }),
];

/** Returns the files of the `-config` Secret: the client options of the administrative account, and the CA bundle. */
export function externalServerFiles({ host, port, user, ...secrets }: ExternalServer): FileTemplates {
  return {
    'admin.cnf': [
      `[client]\nprotocol = tcp\nhost = ${host}\nport = ${port}\nuser = ${user}\npassword = "`,
      { secret: secrets.secretName, key: 'password', providedBy: 'user', encoding: 'option' },
      '"\n',
    ],
    'ca.crt': [{ secret: secrets.caSecretName, key: 'ca.crt', providedBy: 'user', encoding: 'certificates' }],
  };
}

const needsNoPrimaryKey = 'three tables of Neutron have no primary key';

/** The server variables that must be OFF, each with the cause. */
const forbiddenSettings = Object.entries({
  read_only: 'the services must write to the server',
  sql_require_primary_key: needsNoPrimaryKey,
  innodb_force_primary_key: needsNoPrimaryKey,
  innodb_snapshot_isolation: 'concurrent updates would fail with an error that OpenStack does not retry',
});

/** Returns the command that checks the server of the MariaDB `name`. Its test user and database are unique to `owner`. */
export function checkCommand(name: string, owner: string): string[] {
  const user = `check_${owner}`;
  const settings = forbiddenSettings.map(([setting]) => setting);
  return externalServerCommand('check', owner, user, qualifiedDatabaseName(name, user), ...settings);
}

/** Returns the status for a result of `external_server.sh check`. */
export function describeServerFailure(
  { host, port, user, secretName, caSecretName }: ExternalServer,
  { code, params }: Pick<Failure, 'code' | 'params'>,
): CheckFailure | undefined {
  const [setting, cause] = forbiddenSettings[params.index] ?? [];
  const server = `database server at ${host}:${port}`;
  const failures: Record<string, CheckFailure> = {
    unreachable: {
      reason: 'DatabaseUnreachable',
      message: `No ${server} responds. Check spec.external.host, spec.external.port and the network path from the Pods`,
      isTransient: true,
    },
    untrusted: {
      reason: 'DatabaseTLSFailed',
      message: `The ${server} does not offer TLS with a trusted certificate. The certificate must contain spec.external.host, and its CA must be in Secret/${caSecretName} (spec.external.caSecretName)`,
    },
    loginRejected: {
      reason: 'DatabaseLoginRejected',
      message: `The ${server} rejects the login of ${user}. Check spec.external.user and the password in Secret/${secretName} (spec.external.secretName), and that the account may connect from the Pods`,
    },
    tooOld: {
      reason: 'DatabaseUnsuitable',
      message: `The ${server} (spec.external.host) is too old. Use MariaDB 10.11 or later, or MySQL 8.4 or later`,
    },
    noPermission: {
      reason: 'DatabasePermissionDenied',
      message: `The account ${user} (spec.external.user) cannot create a database and its user on the ${server}. Grant it CREATE USER, and ALL PRIVILEGES with GRANT OPTION on the databases of this cloud`,
    },
    forbiddenSetting: {
      reason: 'DatabaseUnsuitable',
      message: `The ${server} (spec.external.host) has the setting ${setting} enabled. Set it to OFF, because ${cause}`,
    },
  };
  return selectByCode(failures, code);
}

/** Returns the part of the data ID that identifies this resource. It is retained with the checkpoint. */
function getOwner({ checkpoint, cr }: Scope): string {
  return parseExternalDataID(checkpoint.dataID)?.owner ?? (cr.metadata.uid ?? '').replaceAll('-', '').slice(-12);
}

const checkId = 'check';
const image = (scope: Scope): string => imageFor(scope, 'mariadb-server');
const checkedFiles = ({ cr }: Scope): FileTemplates => (cr.spec.external ? externalServerFiles(cr.spec.external) : {});

const checkDeployment = deploymentResource<ExternalSpec>({
  id: checkId,
  replicas: () => 1,
  // The ready Pod of the previous settings must not hide a failure.
  strategy: 'Recreate',
  image,
  isAuxiliary: true,
  config: (scope) => configSourceDigest(scope, checkedFiles),
  pod: (scope) => {
    const secret = managedResourceName(scope, 'config');
    return restrictedPodSpec(scope, {
      name: checkId,
      image: image(scope),
      user: mysqlUid,
      command: checkCommand(scope.name, getOwner(scope)),
      mounts: [
        ...['admin.cnf', 'ca.crt'].map((file) => ({ path: `/etc/database/${file}`, secret, file })),
        { path: '/tmp', empty: true },
      ],
      ...passedCheckReadiness,
      requests: minimalResourceRequests,
      scheduling: scope.cr.spec,
    });
  },
});

/**
 * Declares the check of the server, and what the services learn about the server. They receive a new address or CA only
 * after the check has passed with it.
 *
 * @param config The `-config` Secret.
 */
export function defineExternalServer<Spec extends ExternalSpec>(config: ManagedResource<Spec>) {
  const deployment: ManagedResource<Spec> = checkDeployment;
  const hasPassed = cachedPerContext(
    (scope: RenderContext<Spec>) => findUnsettled(scope, [config, deployment]) === undefined,
  );

  const reported = withReport(deployment, (scope, { health }) => {
    const { external } = scope.cr.spec;
    if (external === undefined) return undefined;
    if (hasPassed(scope)) return recordAddress(scope, external);
    if (health === 'ready') return undefined;
    const { dataID } = scope.checkpoint;
    const describe = (result: Failure): CheckFailure | undefined => {
      const [failure, { code, params }] = [describeServerFailure(external, result), result];
      const isReadOnly = code === 'forbiddenSetting' && forbiddenSettings[params.index]?.[0] === 'read_only';
      // The services use neither the administrative account nor an address or CA that has not passed the check.
      const affectsServices = code === 'untrusted' ? isCAInUse(scope) : code === 'unreachable' || isReadOnly;
      const isDown = affectsServices && dataID !== undefined && isDataIDOfServer(dataID, external);
      return failure && { ...failure, ...(isDown && { available: false }) };
    };
    const failure = health === 'progressing' ? diagnoseCheck(scope, checkId, describe) : undefined;
    return { ...failure, impact: { ...failure?.impact, ...(dataID === undefined && { available: false }) } };
  });
  const check = withPrecondition(reported, 'accepted-data', (scope) => {
    const { external } = scope.cr.spec;
    return external && hasPassed(scope) ? findReplacedServer(scope, external) : undefined;
  });

  /** Returns true if the services have the CA bundle that the check uses. */
  const isCAInUse = (scope: RenderContext<Spec>): boolean => {
    const [secret, key] = [managedResourceName(scope, CertificateSecretID.server), 'ca.crt'];
    const checked = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: config.name(scope) });
    return checked?.digests[key] === secretDigest(scope, { secret, key });
  };

  /** Selects the Secret `-tls` of an external server, from which the services read the CA bundle. */
  const selectTrustedCA = cachedPerContext((scope: RenderContext<Spec>) => {
    if (!isExternal(scope.cr.spec)) return undefined;
    const [id, key, name] = [CertificateSecretID.server, 'ca.crt', config.name(scope)];
    const secret = managedResourceName(scope, id);
    const [source, trusted] = [name, secret].map((each) =>
      scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: each }),
    );
    const isOutdated = !isCAInUse(scope) && hasPassed(scope);
    const privateKey = { name, resourceVersion: source?.metadata.resourceVersion };
    const copy = generatedSecret<Spec>({
      id,
      keys: { [key]: { generate: 'copy', privateKey, key } },
      renewal: () => (isOutdated ? { reason: 'copying the CA bundle that has passed the check of the server' } : {}),
      rotate: { target: id, noEffectReason: () => 'the operator does not issue the certificate of an external server' },
    });
    if (source !== undefined || trusted !== undefined) return copy;
    const message = `Secret/${secret} is waiting for Secret/${name}`;
    return withPrecondition(copy, 'inputs', () => ({ health: 'absent', reason: 'Waiting', message }));
  });

  return {
    check: optionalWorkload(check, isExternal),
    /** Makes the Secret of the server certificate hold only the CA bundle if the server is external. */
    withTrustedCA: (secret: ManagedResource<Spec>): ManagedResource<Spec> =>
      secret.id === CertificateSecretID.server ? withVariant(secret, selectTrustedCA) : secret,
    /** Returns the value of `status.dataID`, or undefined until the first check has passed. */
    getDataID: (scope: RenderContext<Spec>, server: ExternalServer): string | undefined =>
      hasPassed(scope) ? formatExternalDataID(getOwner(scope), server) : scope.checkpoint.dataID,
  };
}

const describeServer = ({ host, port }: ExternalServer): string => `the database server at ${host}:${port}`;

function recordAddress(scope: Scope, server: ExternalServer): Report | undefined {
  return recordDataID(scope, describeServer(server), formatExternalDataID(getOwner(scope), server));
}

/** Blocks until a user confirms a server that has replaced a volume or another address. */
function findReplacedServer(scope: Scope, server: ExternalServer): Blocker | undefined {
  if (recordAddress(scope, server) !== undefined) return undefined;
  const uid = formatExternalDataID(getOwner(scope), server);
  const previous = parseExternalDataID(scope.checkpoint.dataID) ? 'at another address' : 'on a volume';
  const message =
    `spec.external selects ${describeServer(server)}, but the databases were ${previous}. When that server has the current data, set the annotation ` +
    `${scope.operator.annotations.acceptData} on ${scope.kind}/${scope.name} to "${uid}=moved". If it has an earlier backup, use "${uid}=restored". To start without the data, set the annotation to "${uid}=empty"`;
  const involvedObject = { kind: scope.kind, name: scope.name };
  return { health: 'failed', stalled: true, reason: 'DataReplaced', message, involvedObject };
}
