/** Reads the current findings of a control plane's monitor (ADR 24). */

import * as z from 'zod';
import type { KubeObject } from '../../../../kube/object.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { dependencyUnavailable, isResourceNotReady } from '../../../engine/status/dependencies.ts';
import { findPausingRestore } from '../../restore-state.ts';
import { monitorId, readMonitorResult, type MonitorResult } from '../../monitor/result.ts';
import { isNodeUnreachable, isPodReady, listComponentPods } from '../../../resources/pods/pods.ts';
import { sectionOf, type ControlPlaneSpec } from './spec.ts';

type Scope = RenderContext<ControlPlaneSpec>;
export type Check = MonitorResult['checks'][number];
export type Findings = MonitorResult;

/** The request to repeat all checks after a step of an edit. `id` is the `round` in the settings of the monitor. */
export const roundEntry = defineEntry('monitor-round', 'resource', z.object({ id: z.string(), deadline: z.number() }));

/** Returns the name that identifies a check within its control plane, such as `nova/write`. */
export const nameOfCheck = ({ service, name }: Check): string => `${service}/${name}`;

export function describeDrift({ object, reason }: Findings['drift'][number]): string {
  const state = reason === 'Disabled' ? 'disabled' : reason === 'EndpointChanged' ? 'changed' : 'missing';
  return `The ${object} is ${state} in Keystone`;
}

/** Returns the name of the restore that has stopped the services, if any. */
export function findRestoreOfCloud(scope: Scope): string | undefined {
  const keystone = scope.getCustomResource('Keystone', managedResourceName(scope, 'keystone'));
  return keystone && findPausingRestore(scope, keystone);
}

/** Returns true if a component is unavailable as its spec requests, because it has no replicas. */
function isScaledToZero(object: KubeObject | undefined): boolean {
  if (object === undefined || isResourceNotReady(object)) return false;
  return dependencyUnavailable({ kind: object.kind, name: object.metadata.name, object }) !== undefined;
}

/**
 * Returns the findings about the services that should run, or undefined if the monitor has no current result. Its Pod is
 * ready only while it completes its rounds and stores their result, so the operator needs no heartbeat and no timer.
 */
export const getFindings = cachedPerContext((scope: Scope): Findings | undefined => {
  const isReporting = listComponentPods(scope, monitorId).some((pod) => isPodReady(pod) && !isNodeUnreachable(pod));
  const result = isReporting && findRestoreOfCloud(scope) === undefined ? readMonitorResult(scope) : undefined;
  const isEnabled = ({ service }: { readonly service: string }): boolean =>
    service === monitorId || sectionOf(scope.cr.spec, service) !== undefined;
  const isExpected = (check: Check): boolean => {
    const kind = check.service.replace(/^./, (first) => first.toUpperCase());
    return (
      isEnabled(check) && !isScaledToZero(scope.getCustomResource(kind, managedResourceName(scope, check.service)))
    );
  };
  return result && { ...result, checks: result.checks.filter(isExpected), drift: result.drift.filter(isEnabled) };
});
