import { z } from 'zod';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Files } from '../../engine/child.ts';
import { childName, type Scope, type SecretView } from '../../engine/scope.ts';
import type { Text } from '../../engine/text.ts';
import { besides } from '../optional.ts';
import { has, hasGained } from '../pods/template.ts';
import type { Secured } from '../spec.ts';
import { trustedText } from '../tls/served.ts';
import { generated, secretDigest } from './secret.ts';

/**
 * What clients say to a server that keeps data is encrypted, without anybody asking for it. Each server has an authority of its
 * own, which signs nothing else and has no end: its clients trust that one alone.
 */

const id = 'tls';

/** The certificate of the server, for the names by which clients ask for it. What runs is as done without one. */
export function serverCertificate<Spec>(): Child<Spec> {
  return besides(
    generated<Spec>({
      id,
      keys: (_, { name, namespace }) => ({
        'tls.key': { make: 'signing key' },
        'ca.crt': { make: 'certificate', of: 'tls.key', as: 'authority' },
        'tls.crt': { make: 'certificate', of: 'tls.key', as: 'member', names: [`${name}.${namespace}.svc`] },
      }),
    }),
  );
}

/** Whether the server is to have one: one that runs already, from when it is there. */
export function hasCertificate<Spec>(scope: Scope<Spec>): boolean {
  if (!has(scope, 'speaks TLS')) return false;
  const { namespace, name, lookup } = scope;
  const isRunning = lookup.get(Builtin.StatefulSet, { namespace, name }) !== undefined;
  return !isRunning || secretDigest(scope, { secret: childName(scope, id), key: 'tls.crt' }) !== undefined;
}

/** The same beside the configuration of the server. */
export function certificateFiles<Spec>(scope: Scope<Spec>): Files {
  if (!hasCertificate(scope)) return {};
  const secret = childName(scope, id);
  return Object.fromEntries(['tls.crt', 'tls.key', 'ca.crt'].map((key) => [key, [{ secret, key, as: 'pem' }]]));
}

/** Notes that the server speaks TLS, once all of its Pods were started so; from then on its clients do. */
export function speakingTLS<Spec>(
  child: Child<Spec>,
  isDescribedSo = (_: Scope<Spec>, live: KubeObject): boolean => hasGained(live, 'speaks TLS'),
): Child<Spec> {
  return {
    ...child,
    look: (scope) => {
      const found = child.look(scope);
      const live = scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
      if (found.is !== 'ready' || live === undefined || !isDescribedSo(scope, live)) return found;
      return { ...found, learned: { ...found.learned, answers: { ...found.learned?.answers, [id]: 'spoken' } } };
    },
  };
}

export const tlsField = z.boolean().optional().describe('Whether clients are answered by TLS.');

/** For the status of the server. */
export function tlsStatus<Spec>(scope: Scope<Spec>): { tls?: true } {
  return hasSpokenTLS(scope) ? { tls: true } : {};
}

export function hasSpokenTLS<Spec>({ record }: Scope<Spec>): boolean {
  return record.answers[id] !== undefined;
}

/** What a resource uses whose server may speak TLS. */
type Use = 'database' | 'messaging';
/** Whom it trusts: those, and the authority of all APIs, which has signed its own certificate, too. */
type Trusted = Use | 'apis';
const all: readonly Trusted[] = ['database', 'messaging', 'apis'];

export function trustsApis<Spec>({ cr }: Scope<Spec>): boolean {
  return (cr.spec as Secured).tls !== undefined;
}

function trustedBy<Spec>(scope: Scope<Spec>): readonly Trusted[] {
  return all.filter((one) => (one === 'apis' ? trustsApis(scope) : speaksTLS(scope, one)));
}

/**
 * Until the server is Ready, and says it for certain, it is as its client was told: unknown is no change. Who ran before his
 * server spoke TLS goes on without, until all that is new is asked for.
 */
export function speaksTLS<Spec>(scope: Scope<Spec>, use: Use): boolean {
  if (!scope.uses(use)) return false;
  const ref = { namespace: scope.namespace, name: childName(scope, 'config') };
  const { digests } = (scope.lookup.get(Builtin.Secret, ref) ?? {}) as Partial<SecretView>;
  const isTold = digests?.[authorityFile(use)] !== undefined;
  const { state, tls } = (scope.peer(use).object?.['status'] ?? {}) as { state?: string; tls?: boolean };
  if (tls !== true) return isTold && state !== 'Ready';
  const isNew = scope.lookup.labelled(Builtin.Deployment).length === 0;
  return isTold || isNew || scope.cr.metadata.annotations?.[Annotation.renew] === 'true';
}

/** The key of the Secret `-config` that has it. */
export const authorityFile = (of: Trusted): string => `${of}.crt`;

/** Every program of a client reads it. */
export function isAuthorityFile(name: string): boolean {
  return all.some((one) => name === authorityFile(one));
}

/** Where the authority of a server lies in the Pods of its clients. */
export function authorityPath(of: Trusted): string {
  return `/etc/openstack/${authorityFile(of)}`;
}

/** Path → file of the Secret `-config`, of all that a client trusts, or of those. */
export function authorityPaths<Spec>(scope: Scope<Spec>, ...of: readonly Trusted[]): Readonly<Record<string, string>> {
  const some = trustedBy(scope).filter((one) => of.length === 0 || of.includes(one));
  return Object.fromEntries(some.map((one) => [authorityPath(one), authorityFile(one)]));
}

/** Files of the Secret `-config` of a client: whom it trusts. */
export function authorityFiles<Spec>(scope: Scope<Spec>): Files {
  return Object.fromEntries(
    trustedBy(scope).map((one): [string, Text] => {
      if (one === 'apis') return [authorityFile(one), trustedText(scope as Scope<Secured>)];
      const { kind, name } = scope.peer(one);
      const secret = childName({ name }, id);
      return [authorityFile(one), [{ secret, key: 'ca.crt', of: `${kind}/${name}`, as: 'pem' }]];
    }),
  );
}
