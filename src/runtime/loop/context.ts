import type { EffectContext } from '../../effects/ports.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { Clock } from '../../kube/ports.ts';
import type { EventSpec } from '../../machines/engine/child.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { OperatorConfig } from '../../machines/engine/scope.ts';
import type { TransitionRecord } from '../../machines/engine/status/stored.ts';
import type { Caches } from '../caches/caches.ts';
import type { TerminatingNamespaces } from './endings.ts';
import type { StatusRateLimiter } from './pace.ts';
import type { EventRecorder } from './recorder.ts';
import type { PodLogRedactor } from './redact.ts';
import type { PodEventDiagnoser } from './refusals.ts';

/** What every look at a resource needs of the program around it. */
export interface ReconcileContext {
  readonly caches: Caches;
  readonly effectContext: Omit<EffectContext, 'signal'>;
  readonly clock: Clock;
  readonly config: OperatorConfig;
  readonly recorder: EventRecorder;
  readonly redactor: PodLogRedactor;
  readonly podEventDiagnoser: PodEventDiagnoser;
  readonly statusRateLimiter: StatusRateLimiter;
  /** Key → how often in a row something was tried again without a word. */
  readonly transientErrorCounts: Map<string, number>;
  readonly terminatingNamespaces: TerminatingNamespaces;
  readonly kinds: readonly KindDefinition[];
  /** By which resources are marked as managed by this operator: the namespace it runs in. */
  readonly operatorNamespace: string;
  /** Told of every arrow that was followed, but of none that was taken back at once. */
  readonly onTransition: (kind: KindDefinition, cr: KubeObject, transition: TransitionRecord) => void;
  /** Told of what somebody should look at. */
  readonly onWarning: (cr: KubeObject, event: EventSpec) => void;
  /** Told of a resource that another operator manages. */
  readonly onOwnershipConflict: (cr: KubeObject, message: string) => void;
  /** Enqueues a key, for watches of foreign objects. */
  readonly enqueue: (key: string) => void;
}
