import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Files } from '../../engine/child.ts';
import { isSameTerm } from '../../engine/ledger.ts';
import { objectFor } from '../../engine/ownership.ts';
import type { Scope, SecretView } from '../../engine/scope.ts';
import { secretsIn, type SecretRef, type Text } from '../../engine/text.ts';
import { applied, isLastApplied, type Unknown } from '../applied.ts';
import { restored } from '../restored.ts';
import { apiCertificateOf } from '../tls/served.ts';
import { authorityFiles, isAuthorityFile } from './encryption.ts';
import { secretDigest } from './secret.ts';

/**
 * A Secret with configuration files, some with passwords in them. It is rendered when it is written; what it is made
 * of is remembered as a digest, so that a changed password renders it again.
 */
export function configFiles<Spec>(part: {
  readonly id: string;
  readonly files: (scope: Scope<Spec>) => Files;
  /** What else has to be known before. */
  readonly unless?: (scope: Scope<Spec>) => Unknown | undefined;
}): Child<Spec> {
  return applied<Spec>({
    id: part.id,
    type: Builtin.Secret,
    want: (scope, self) => {
      const unless = part.unless?.(scope);
      if (unless !== undefined) return unless;
      const { made: files } = renderingOf(scope, part.files);
      const refs = Object.values(files).flatMap(secretsIn);
      const missing = refs.find((ref) => secretDigest(scope, ref) === undefined || isDamagedPem(scope, ref));
      if (missing !== undefined) {
        const by = { kind: 'Secret', name: missing.secret };
        const message = `${self.type.kind}/${self.nameIn(scope)} is waiting for a valid key '${missing.key}' in Secret/${missing.secret}`;
        return { blocked: { reason: 'SecretNotReady', message, by } };
      }
      return {
        object: { ...objectFor(scope, self, self.id), type: 'Opaque' },
        files,
        reads: Object.fromEntries(refs.map((ref) => [`${ref.secret}/${ref.key}`, secretDigest(scope, ref) ?? ''])),
        source: sourceOf(scope, part.files),
      };
    },
    judge: (scope, live, { object, files = {} }) => {
      const name = live.metadata.name;
      const written = live.metadata.annotations?.[Annotation.content];
      const [own, more] = [true, false].map((isOwn) =>
        Object.entries((live as SecretView).digests).filter(([key]) => key in files === isOwn),
      ) as [[string, string][], [string, string][]];
      const found = contentDigest(scope, { digests: Object.fromEntries(own) });
      const message = `Secret/${name} contains the configuration files`;
      const as = isSameTerm(written, found)
        ? {}
        : { differs: 'restoring the configuration files, which another client modified' };
      const additions = {
        found: more.map(([key]) => `the key '${key}' was added`),
        fields: more.map(([key]) => `data.${key}`),
        patch: { data: Object.fromEntries(more.map(([key]) => [key, null])) },
      };
      const isOurs = more.length === 0 || !isLastApplied(live, { object });
      const restoration = isOurs ? {} : restored(scope, Builtin.Secret, live, additions);
      return { is: 'ready', settled: true, reason: 'Rendered', message, ...as, ...restoration };
    },
  });
}

/** The owner of a damaged certificate reissues it. Until then the configuration keeps its copy. */
function isDamagedPem<Spec>({ lookup, namespace }: Scope<Spec>, { secret, key, as }: SecretRef): boolean {
  const source = lookup.get(Builtin.Secret, { namespace, name: secret }) as SecretView | undefined;
  return as === 'pem' && source?.unfit?.includes(key) === true;
}

/** What the files (or those of them that are named, and what all read) are made of, as one digest; changes exactly when a file or a password in it does. */
export function sourceOf<Spec>(
  scope: Scope<Spec>,
  files: (scope: Scope<Spec>) => Files,
  ...names: readonly string[]
): string {
  const { made, sources } = renderingOf(scope, files);
  const of = names.join('/');
  let source = sources.get(of);
  if (source === undefined) {
    const isRead = (name: string): boolean => names.length === 0 || names.includes(name) || isAuthorityFile(name);
    const read = Object.entries(made).filter(([name]) => isRead(name));
    const digested = (part: Text[number]): unknown =>
      typeof part === 'string' ? part : [part.secret, part.key, part.as, secretDigest(scope, part)];
    const { tls } = scope.cr.spec as { tls?: { mode?: string } };
    // Programs keep the catalog that they were given, and uwsgi its certificate: with others they are started anew, Pod by Pod.
    const serves = read.some(([name]) => name.endsWith('uwsgi.ini'));
    const certificate = { secret: apiCertificateOf(scope), key: 'tls.crt' };
    const more = tls?.mode === undefined ? [] : [tls.mode, serves && secretDigest(scope, certificate)];
    source = scope.digest(JSON.stringify([...read.map(([name, text]) => [name, text.map(digested)]), ...more]));
    sources.set(of, source);
  }
  return source;
}

interface Rendering {
  readonly made: Files;
  /** Names of files → the digest of what those are made of. */
  readonly sources: Map<string, string>;
}

const renderings = new WeakMap<object, Map<unknown, Rendering>>();

/** The files as they are in this scope, with whom their readers trust; made once: every workload of a kind asks for them. */
function renderingOf<Spec>(scope: Scope<Spec>, files: (scope: Scope<Spec>) => Files): Rendering {
  const known = renderings.get(scope) ?? new Map<unknown, Rendering>();
  renderings.set(scope, known);
  let rendering = known.get(files);
  if (rendering === undefined)
    known.set(files, (rendering = { made: { ...files(scope), ...authorityFiles(scope) }, sources: new Map() }));
  return rendering;
}

/** The digest of a Secret's data as the cache sees it; the effect that writes it computes the same. */
export function contentDigest(scope: { digest: (text: string) => string }, view: Pick<SecretView, 'digests'>): string {
  return scope.digest(JSON.stringify(Object.entries(view.digests).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))));
}
