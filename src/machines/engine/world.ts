import type { KubeObject } from '../../kube/object.ts';
import type { Note } from './child.ts';
import type { Digest } from './digest.ts';
import type { Kind } from './kind.ts';
import type { Ledger } from './ledger.ts';
import type { Attempts, Lookup, Settings } from './scope.ts';

/** What surrounds a resource as it is looked at. */
export interface World {
  readonly lookup: Lookup;
  readonly settings: Settings;
  readonly now: number;
  /** Keyed, and the same in every namespace. */
  readonly digest: Digest;
  readonly ledger: Ledger;
  /** What the status alone says. */
  readonly stored: Ledger | undefined;
  /** With which images a resource, this one or another, is known to have been complete. */
  readonly ran: (cr: KubeObject) => readonly string[];
  readonly attempts: Attempts;
  readonly kinds: readonly Kind[];
  /** Returns the custom resources whose spec refers to this one. */
  readonly dependents: () => readonly KubeObject[];
  /** Another resource that refers to this one. Set only while this one is being deleted. */
  readonly referrer: Referrer | undefined;
  /** The resource that controls this one, read from the API server. Set only while this one is being deleted. */
  readonly parent?: KubeObject | undefined;
  readonly namespaceTerminating: boolean;
  /** The definition of its kind is being deleted, and all of the kind with it. */
  readonly definitionTerminating: boolean;
  readonly peer: (kind: string, name: string) => KubeObject | undefined;
  /** That there is a record which nothing proves. */
  readonly unproven?: readonly Note[];
}

export interface Referrer {
  readonly kind: string;
  readonly name: string;
  /** True if the referrer or its parent is being deleted, so the reference ends without manual action. */
  readonly isTerminating: boolean;
}
