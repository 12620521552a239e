/** Reads the current findings of a control plane's monitor (ADR 24). */

import * as z from 'zod';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { findPausingRestore } from '../../database/restore-state.ts';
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

/** Returns the name of the restore that has stopped the services, if any. */
export function findRestoreOfCloud(scope: Scope): string | undefined {
  const keystone = scope.getCustomResource('Keystone', managedResourceName(scope, 'keystone'));
  return keystone && findPausingRestore(scope, keystone);
}

/**
 * Returns the findings about the enabled services, or undefined if the monitor has no current result. Its Pod is ready
 * only while it completes its rounds and stores their result, so the operator needs no heartbeat and no timer.
 */
export const getFindings = cachedPerContext((scope: Scope): Findings | undefined => {
  const isReporting = listComponentPods(scope, monitorId).some((pod) => isPodReady(pod) && !isNodeUnreachable(pod));
  const result = isReporting && findRestoreOfCloud(scope) === undefined ? readMonitorResult(scope) : undefined;
  const isEnabled = ({ service }: { readonly service: string }): boolean =>
    service === monitorId || sectionOf(scope.cr.spec, service) !== undefined;
  return result && { ...result, checks: result.checks.filter(isEnabled), drift: result.drift.filter(isEnabled) };
});
