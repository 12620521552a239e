/**
 * The leader publishes its version and settings on its Lease, so that a plan can run the controller in the same way.
 * It also publishes whether it has reconciled every custom resource. Every write to the Lease replaces the annotation,
 * so a process never inherits the report of its predecessor.
 */
import type { Lease } from '../kube/object.ts';
import type { OperatorConfig, OperatorDefinition } from '../machines/engine/operator-definition.ts';
import { version } from './version.ts';

export interface LeaderInfo {
  readonly identity: string;
  readonly version: string;
  readonly settings: OperatorConfig;
  readonly firstPass?: FirstPassReport | undefined;
}

/** The progress of the first reconcile of every custom resource by one process. It is empty until the pass is over. */
export interface FirstPassReport {
  readonly finishedAt?: string;
  /** The UIDs of the custom resources that the process has not been able to reconcile. */
  readonly pending?: readonly string[];
}

const keyOf = ({ group }: OperatorDefinition): string => `${group}/leader`;

export function leaderInfoAnnotation(
  operator: OperatorDefinition,
  { identity, settings, firstPass }: Omit<LeaderInfo, 'version'>,
): Record<string, string> {
  return { [keyOf(operator)]: JSON.stringify({ identity, version, settings, firstPass }) };
}

/** Returns undefined if the holder of the Lease has published nothing. */
export function readLeaderInfo(operator: OperatorDefinition, lease: Lease | undefined): LeaderInfo | undefined {
  const text = lease?.metadata.annotations?.[keyOf(operator)];
  const info = text === undefined ? undefined : (JSON.parse(text) as LeaderInfo);
  const holder = lease?.spec?.holderIdentity;
  return !holder || holder === info?.identity ? info : undefined;
}
