import { firstDifference } from '../../../kube/difference.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Scope } from '../../engine/scope.ts';

/**
 * What the Pods of workloads have gained since the first release, in order. Only ever added to; what one of them reads of a
 * Secret stands there beside what those before it read. A configuration that has gained something is what all Pods read
 * from then on, as they start; none is restarted for it.
 */
const gains = [
  'requests',
  'asks the database',
  'named for the workload',
  'knows whose disks there are',
  'asks no catalog for devices',
  'fetches no images',
  'tells what is full',
  'asks the database under eventlet',
  'has Glance under uwsgi',
  'ends without its application',
  'is kept apart',
  'has a chassis that pretends',
  'upgrades its tables',
  'speaks TLS',
  'clears errors of OpenSSL',
] as const;

type Gain = (typeof gains)[number];

/** Whether Pods that are described in this scope are to have it. */
export function has<Spec>({ gained = gains.length }: Scope<Spec>, gain: Gain): boolean {
  return gained > gains.indexOf(gain);
}

/** Whether the Pods of a workload that is there are described so. */
export function hasGained(live: KubeObject, gain: Gain): boolean {
  return gainedBy(live) > gains.indexOf(gain);
}

/** A Pod template, and what the workload around it says of it. */
export interface Template {
  readonly template: object;
  readonly annotations: Readonly<Record<string, string>>;
}

const earlierScopes = new WeakMap<object, Scope<unknown>[]>();

/** The same for Pods that have gained so much, made once: every workload of a resource asks for it, and renders files in it. */
function earlier<Spec>(scope: Scope<Spec>, gained: number): Scope<Spec> {
  const known = (earlierScopes.get(scope) ?? []) as Scope<Spec>[];
  earlierScopes.set(scope, known);
  return (known[gained] ??= { ...scope, gained });
}

/**
 * The template of a workload. One that is there keeps what it has gained until its Pods are replaced for another reason, so
 * that a new version of the operator restarts nothing; or until the resource asks for all that is new.
 */
export function templateFor<Spec>(
  scope: Scope<Spec>,
  live: KubeObject | undefined,
  describe: (scope: Scope<Spec>) => Template,
): Template {
  const gained = live === undefined ? gains.length : gainedBy(live);
  if (gained < gains.length && scope.cr.metadata.annotations?.[Annotation.renew] !== 'true') {
    const old = describe(earlier(scope, gained));
    const now = (live?.['spec'] as { template?: object } | undefined)?.template;
    if (firstDifference(old.template, now) === undefined) return marked(old, gained);
  }
  return marked(describe(scope), gains.length);
}

function marked({ template, annotations }: Template, gained: number): Template {
  return {
    template,
    annotations: gained === 0 ? annotations : { ...annotations, [Annotation.template]: String(gained) },
  };
}

/** Anybody can write it, and the first release wrote nothing. */
function gainedBy(live: KubeObject): number {
  const text = live.metadata.annotations?.[Annotation.template] ?? '';
  return /^[0-9]{1,3}$/.test(text) ? Math.min(Number(text), gains.length) : 0;
}
