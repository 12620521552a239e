import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Status } from '../../engine/status/stored.ts';
import { generated } from '../data/secret.ts';
import { objectName, tlsModes, type Secured } from '../spec.ts';
import type { PublicEndpoints } from './public-spec.ts';

/** TLS of all APIs of a cloud, which go from step to step together. */
export const cloudTLS = z
  .strictObject({
    enabled: z.boolean().default(false).describe('Whether the APIs speak TLS.'),
    caSecretName: objectName('a Secret in this namespace')
      .optional()
      .describe(
        'A Secret of yours with the authority that signs their certificates (`tls.crt`, `tls.key`). Default: one is made for this cloud.',
      ),
    issuerRef: objectName('a cert-manager issuer').optional().describe('Who signs. Not in this version.'),
  })
  .prefault({})
  .describe('TLS of the APIs. It may be asked for, and left out again, while the cloud runs.');

interface Cloud {
  readonly tls: z.output<typeof cloudTLS>;
  readonly endpoints?: { readonly public?: PublicEndpoints | undefined } | undefined;
}

/** Signs the certificates of the APIs, where nobody has named another authority. */
export const authority: Child<Cloud> = generated<Cloud>({
  id: 'authority',
  keys: {
    'tls.key': { make: 'signing key' },
    'tls.crt': { make: 'certificate', of: 'tls.key', as: 'authority' },
  },
  unless: ({ tls }) => !tls.enabled || tls.caSecretName !== undefined,
});

/** What the API of this block is told, by how all of them are now. */
export function securedBy(scope: Scope<Cloud>, id: string, made: (api: Api) => KubeObject | undefined): Secured {
  const { tls, endpoints } = scope.cr.spec;
  // Who leads users in calls the APIs without TLS, so they go on answering him.
  const end = tls.enabled ? (endpoints?.public === undefined ? 'Required' : 'Preferred') : undefined;
  const apis = callers.flatMap((api) => {
    const live = made(api);
    return live === undefined ? [] : [[api, live] as const];
  });
  const mode = nextMode(Object.fromEntries(apis), id, end);
  return mode === undefined ? {} : { tls: { mode, caSecretName: tls.caSecretName ?? childName(scope, authority.id) } };
}

type Apis = Readonly<Record<string, KubeObject>>;
type Mode = (typeof tlsModes)[number] | undefined;
const steps: readonly Mode[] = [undefined, ...tlsModes];

/**
 * Who calls before whom he calls: a program keeps the catalog that it was given as it logged in. Each is started anew with
 * its step, and only then is a port closed to which it might have been sent.
 */
const callers = ['neutron', 'nova', 'placement', 'glance', 'keystone'] as const;
type Api = (typeof callers)[number];

/**
 * The next step on the way to `end`: first all answer by TLS as well, then they call each other by it, then one after the
 * other answers to nothing else; and back. Each is begun once all are Ready with the one before. What is new begins at the
 * end.
 */
export function nextMode(apis: Apis, id: string, end: Mode): Mode {
  const stepOf = (api: KubeObject): number => steps.indexOf((api['spec'] as Secured).tls?.mode);
  const now = Object.values(apis).map(stepOf);
  const [least, most, last] = [Math.min(...now), Math.max(...now), steps.indexOf(end)];
  const own = apis[id];
  if (own === undefined || now.length === 0) return now.length === 0 ? end : steps[last > least ? most : least];
  const isBegun = least !== most;
  if (!isBegun && !Object.values(apis).every(isReadyNow)) return steps[least];
  // Some may have gone on already.
  const next = isBegun ? (last > least ? most : least) : least + Math.sign(last - least);
  const closes = steps[next] === undefined || steps[next] === 'Required';
  const isDone = (api: KubeObject | undefined): boolean =>
    api === undefined || (stepOf(api) === next && isReadyNow(api));
  const isNext = callers.slice(0, callers.indexOf(id as Api)).every((caller) => isDone(apis[caller]));
  return steps[!closes || isNext ? next : stepOf(own)];
}

function isReadyNow(api: KubeObject): boolean {
  const { observedGeneration, conditions = [] } = (api['status'] ?? {}) as Partial<Status>;
  const isReady = conditions.some((one) => one.type === 'Ready' && one.status === 'True');
  return isReady && observedGeneration === api.metadata.generation;
}
