import type { V1PodSpec } from '@kubernetes/client-node';
import type { TlsSpec } from '../tls/tls-spec.ts';
import { memoizeByIdentity } from '../../../kube/memoize.ts';
import { Builtin, type Secret } from '../../../kube/object.ts';
import { completedAs, type ManagedResource, type FileTemplates } from '../../engine/managed-resource.ts';
import { isSameInputValue } from '../../engine/checkpoint.ts';
import { buildManagedObject } from '../../engine/ownership.ts';
import {
  getBySuffix,
  cachedPerContext,
  managedResourceName,
  type RenderContext,
  secretContentDigest,
} from '../../engine/render-context.ts';
import { listSecretRefs, type SecretValueRef, type SecretTemplate } from '../../engine/secret-template.ts';
import {
  serverSideAppliedResource,
  isLastApplied,
  type DesiredResultBlocker,
} from '../../resources/applied-resource.ts';
import { removeExtraKeys } from '../../resources/drift.ts';
import { listSecretMounts } from '../../resources/pods/pod-spec.ts';
import { catalogCacheKey } from '../tls/api-tls.ts';
import { caFileName, trustedCAFiles, isCAFileName } from '../tls/server-tls.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { findCopiedLeaf, renewCertificateCopies } from './certificate-copies.ts';
import { nodeConfigSecretId } from '../pods/kolla-pod.ts';

/**
 * Declares a Secret with configuration files, which can contain passwords. The templates are rendered when the Secret
 * is written. A digest of their inputs is stored, so a changed password causes the Secret to be rendered again.
 */
export function configSecret<Spec>(options: {
  readonly id: string;
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /** Returns the reason why the files cannot be rendered yet, or undefined if they can. */
  readonly blocker?: (scope: RenderContext<Spec>) => DesiredResultBlocker | undefined;
  /** Set if the Secret must not contain the CA bundles that the service trusts. */
  readonly omitsTrustedCAs?: true;
}): ManagedResource<Spec> {
  const secret = serverSideAppliedResource<Spec, Secret>({
    id: options.id,
    type: Builtin.Secret,
    desired: (scope, self) => {
      const blocked = options.blocker?.(scope);
      if (blocked !== undefined) return blocked;
      const current = options.omitsTrustedCAs ? options.files(scope) : getFiles(scope, options.files as BuildFiles);
      const files = { ...getRetiredFiles(scope, options.id), ...current };
      const refs = Object.values(files).flatMap(listSecretRefs);
      const missing = refs.find((ref) => secretDigest(scope, ref) === undefined || isDamagedPem(scope, ref));
      if (missing !== undefined) {
        const involvedObject = { kind: 'Secret', name: missing.secret };
        const configSecretName = self.name(scope);
        const message = `The operator cannot write the configuration to Secret/${configSecretName} yet, because the entry '${missing.key}' in Secret/${missing.secret} is missing or invalid`;
        return { blocked: { reason: 'SecretNotReady', message, involvedObject } };
      }
      const secretDigests = Object.fromEntries(
        refs.map((ref) => [`${ref.secret}/${ref.key}`, secretDigest(scope, ref) ?? '']),
      );
      return {
        object: { ...buildManagedObject(scope, self, self.id), type: 'Opaque' },
        files,
        secretDigests,
        contentDigest: scope.digest(JSON.stringify([configSourceDigest(scope, options.files), secretDigests])),
      };
    },
    assessHealth: (scope, live, { object, files = {} }) => {
      const name = live.metadata.name;
      const recordedDigest = live.metadata.annotations?.[scope.operator.annotations.content];
      const expectedEntries = Object.entries(live.digests).filter(([key]) => key in files);
      const liveDigest = secretContentDigest(scope, { digests: Object.fromEntries(expectedEntries) });
      const message = `Secret/${name} contains the configuration files`;
      const drift = isSameInputValue(recordedDigest, liveDigest)
        ? {}
        : { hiddenDrift: `the configuration files in Secret/${name} were edited outside the operator` };
      const repair = isLastApplied(scope.operator, live, { object }) && removeExtraKeys(scope, live, files);
      return { ...completedAs('Rendered', message), ...drift, ...repair };
    },
  });
  return {
    ...secret,
    observeCertificates: (scope) =>
      renewCertificateCopies(scope, secret.name(scope), () => getFiles(scope, options.files as BuildFiles)),
  };
}

/**
 * Returns a reference to the current value of an entry in the Secret `-<id>`, with which a template keeps that value.
 * It does not require the ownership signature, which is invalid after the loss of the operator's key. The operator
 * never writes to a Secret that it does not own.
 */
export function liveEntryRef(scope: RenderContext<unknown>, id: string, key: string): SecretValueRef {
  return { secret: managedResourceName(scope, id), key, providedBy: 'user', encoding: 'verbatim' };
}

/** The entries from which the Pods of version 0.3.0 read their programs. */
const retiredKey =
  /\.py$|^(ready|nova-(compute|libvirt|ssh)|neutron-ovn-metadata-agent)\.json$|^(start_galera|start_libvirt|discover_hosts|migrate_schemas)\.sh$/;

/** Keeps the retired entries of a Secret, because an outdated Pod can restart at any time before its rollout. */
const getRetiredFiles = cachedPerContext((scope: RenderContext<unknown>, id: string): FileTemplates => {
  const live = getBySuffix(scope, Builtin.Secret, id);
  const keys = Object.keys(live?.digests ?? {}).filter((key) => retiredKey.test(key));
  return Object.fromEntries(keys.map((key) => [key, [liveEntryRef(scope, id, key)]]));
});

/**
 * Returns true if the referenced certificate or key is damaged. The configuration Secret then keeps its existing copy
 * until the certificate is reissued.
 */
export function isDamagedPem<Spec>(
  { lookup, namespace }: RenderContext<Spec>,
  { secret, key, encoding }: SecretValueRef,
): boolean {
  if (encoding !== 'pem' && encoding !== 'certificates') return false;
  return lookup.get(Builtin.Secret, { namespace, name: secret })?.invalidKeys?.includes(key) === true;
}

/**
 * Returns a digest of the configuration templates and the Secret values that they reference. The digest changes when a
 * file or a referenced value changes. If `pod` is given, it covers only the CA files and the files that the Pod mounts
 * from the `-config` Secret. For Keystone, which calls no other API, it then omits the CA that signs the API
 * certificates. A renewal never changes the digest, because `mountedCertificatesAnnotation` restarts the Pods.
 * The digest of a Pod also omits `www_authenticate_uri`, so that a new public URL of Keystone restarts no Pod (ADR 18).
 */
export function configSourceDigest<Spec>(
  scope: RenderContext<Spec>,
  buildFiles: (scope: RenderContext<Spec>) => FileTemplates,
  pod?: V1PodSpec,
): string {
  const secrets = ['config', nodeConfigSecretId].map((id) => managedResourceName(scope, id));
  const names =
    pod && listSecretMounts(pod).flatMap((mount) => (secrets.includes(mount.secret) ? (mount.keys ?? []) : []));
  return sourceDigestOf(buildFiles as BuildFiles)(scope, names?.join('/'));
}

/** Omits the origin of a value that has a copy, because the Pods must not restart when the operator selects the copy. */
const describeSource = ({ secret, key, encoding }: SecretValueRef): string[] =>
  ['broker', 'brokerWithoutQuery', 'extra'].includes(encoding) ? [encoding] : [secret, key, encoding];

type BuildFiles = (scope: RenderContext<unknown>) => FileTemplates;

const sourceDigestOf = memoizeByIdentity((buildFiles: BuildFiles) =>
  cachedPerContext((scope: RenderContext<unknown>, joinedNames: string | undefined) => {
    const names = joinedNames?.split('/');
    const files = getFiles(scope, buildFiles);
    const callsApis = names === undefined || scope.hasDependency('identity');
    const isIncluded = (name: string): boolean =>
      isCAFileName(name) ? callsApis || name !== caFileName('apis') : (names?.includes(name) ?? true);
    const includedFiles = Object.entries(files).filter(([name]) => isIncluded(name));
    const withDigest = (segment: SecretTemplate[number], index: number, text: SecretTemplate): unknown => {
      if (names !== undefined && text[index - 1] === 'www_authenticate_uri = ') return '';
      return typeof segment === 'string' ? segment : [...describeSource(segment), secretDigest(scope, segment)];
    };
    const spec = scope.cr.spec as TlsSpec;
    // Clients cache the Keystone catalog, so they must restart when its URL scheme changes.
    const tlsInputs = spec.tls?.mode === undefined ? [] : [callsApis && catalogCacheKey(spec)];
    const inputs = [
      ...includedFiles.map(([name, text]) => [name, findCopiedLeaf(text) ?? text.map(withDigest)]),
      ...tlsInputs,
    ];
    return scope.digest(JSON.stringify(inputs));
  }),
);

/** Returns the configuration templates, including the trusted CA files. */
const getFiles = cachedPerContext((scope: RenderContext<unknown>, buildFiles: BuildFiles): FileTemplates => ({
  ...buildFiles(scope),
  ...trustedCAFiles(scope),
}));
