/** Passes `spec.caBundleSecretName` to the containers of a service (ADR 17). */

import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type CABundle, type RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { copiedUserSecret } from '../../resources/data/copied-secret.ts';
import { secretDigest, userSecret } from '../../resources/data/secret.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { caBundleKey } from '../../resources/pods/ca-bundle.ts';
import { configSecret } from '../config/config-secret.ts';
import { caFilePath } from '../tls/server-tls.ts';
import { observeResource } from '../../engine/gate.ts';
import { causeOf } from '../../engine/report.ts';
import { withReport, withPrecondition } from '../../resources/refinement.ts';

type Scope = RenderContext<unknown>;

const id = 'ca-bundle';
const field = 'caBundleSecretName';

function secretNameOf(object: KubeObject | undefined): string | undefined {
  const resource: StoredResource<{ readonly caBundleSecretName: string }> | undefined = object;
  return resource?.spec?.caBundleSecretName;
}

/** Returns true if the custom resource sets `spec.caBundleSecretName`. */
export const hasCABundle = (object: KubeObject | undefined): boolean => secretNameOf(object) !== undefined;

/** Returns the certificates of the user's Secret as a file, if the spec names one. */
export function caBundleFiles({ cr }: Scope): FileTemplates {
  const secret = secretNameOf(cr);
  if (secret === undefined) return {};
  // The cache tracks only a file that starts with a certificate. A CA rollover must not wait for these CAs to go away.
  const header = `# From spec.${field}\n`;
  return { [caBundleKey]: [header, { secret, key: 'ca.crt', providedBy: 'user', encoding: 'certificates' }] };
}

const source = userSecret<unknown>({ id: `${id}-source`, name: (_, { cr }) => secretNameOf(cr), key: 'ca.crt', field });

/** The user's Secret. A private key in it is an error. */
export const caBundleSource = withReport(source, ({ cr, lookup, namespace }) => {
  const name = secretNameOf(cr);
  const findings = name && lookup.get(Builtin.Secret, { namespace, name })?.pemFindings?.['ca.crt'];
  if (!findings || !findings.hasPrivateKey || findings.omission === undefined) return undefined;
  const message = `Secret/${name} (spec.${field}): the key 'ca.crt' ${findings.omission}`;
  return { health: 'blocked', stalled: true, reason: 'SecretInvalid', message, impact: { completed: false } };
});

const copyDigest = (scope: Scope, { kind, metadata }: KubeObject) =>
  secretDigest(scope, {
    secret: managedResourceName(metadata, id),
    key: caBundleKey,
    owner: `${kind}/${metadata.name}`,
  });

const hasCopy = (scope: Scope): boolean => copyDigest(scope, scope.cr) !== undefined;

const copy = withPrecondition(
  configSecret<unknown>({ id, files: caBundleFiles, omitsTrustedCAs: true }),
  id,
  (scope) => {
    const observation = observeResource(scope, caBundleSource);
    if (observation.completed) return undefined;
    if (!hasCopy(scope)) return causeOf(observation);
    const message = `Secret/${managedResourceName(scope, id)} has the previous CA bundle`;
    return { health: 'ready', reason: 'Exists', message, impact: { completed: true } };
  },
);

/** The user's Secret, and the Secret `-ca-bundle` with its last valid certificates. */
export const caBundleSecrets: readonly ManagedResource<unknown>[] = [
  copiedUserSecret(caBundleSource, hasCopy),
  optionalResource(copy, ({ cr }) => (hasCABundle(cr) ? undefined : `spec.${field} is not set`)),
];

/** Returns the bundle of `service` for the Job of another resource, or undefined if the service has none. */
export function sharedCABundle(service: KubeObject | undefined): CABundle | undefined {
  return service && hasCABundle(service) ? { secret: managedResourceName(service.metadata, id) } : undefined;
}

/** Returns the bundle of a service for Pods that restart when it changes. */
export function getCABundle(scope: Scope, service: KubeObject = scope.cr): CABundle | undefined {
  const bundle = sharedCABundle(service);
  // requests prefers REQUESTS_CA_BUNDLE to the CA of a session, with which Horizon's Glance client verifies the API.
  return bundle && { ...bundle, digest: copyDigest(scope, service) ?? 'none', otherFiles: [caFilePath('apis')] };
}
