/** Selects the entries of a control plane's `overrides` that belong to one of its sections. */

import { omitUndefined } from '../../../kube/object.ts';
import type { PodOverride } from '../../engine/pod-override.ts';
import type { PodDefaults, RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { getFileCopy } from '../../resources/pods/overrides.ts';

/**
 * Returns the entries for a section, with targets that are relative to it. The entries for the whole cloud come first,
 * so that those for the section take precedence.
 */
export function selectOverrides<Entry extends PodOverride>(entries: readonly Entry[], section: string): Entry[] {
  const named = entries.flatMap(({ targets = [], ...settings }) => {
    const inner = targets.flatMap((target) =>
      target.startsWith(`${section}/`) ? target.slice(section.length + 1) : [],
    );
    return [
      ...(targets.includes(section) ? [settings] : []),
      ...(inner.length > 0 ? [{ ...settings, targets: inner }] : []),
    ] as Entry[];
  });
  return [...entries.filter(({ targets }) => targets === undefined), ...named];
}

/** The sections that stand for the Jobs of other custom resources. `backup` includes restores. */
export const jobSections = ['backup', 'inventory'] as const;

/**
 * Like `selectOverrides`, for Pods that run where Keystone or MariaDB runs. No check would hold their change, so they
 * take resources and scheduling only from the entries that name them.
 */
export function selectAuxiliaryOverrides(entries: readonly PodOverride[], section: string): PodOverride[] {
  const limited = entries.flatMap((entry): PodOverride[] => {
    const { targets, env, files } = entry;
    if (targets !== undefined) return [entry];
    return (env ?? files) === undefined ? [] : [omitUndefined({ env, files })];
  });
  return selectOverrides(limited, section);
}

type ScopeInCloud = RenderContext<{ readonly controlPlaneRef: string }>;

/** Returns the overrides of the control plane in `controlPlaneRef`, or an empty list if it does not exist. */
export function listCloudOverrides(scope: ScopeInCloud): readonly PodOverride[] {
  const controlPlane: StoredResource<{ overrides?: readonly PodOverride[] }> | undefined = scope.getCustomResource(
    'OpenStackControlPlane',
    scope.cr.spec.controlPlaneRef,
  );
  return controlPlane?.spec?.overrides ?? [];
}

/** Returns the `podDefaults` of a kind whose Jobs get the overrides of the control plane in `controlPlaneRef`. */
export function inheritOverrides(section: (typeof jobSections)[number]) {
  return (scope: ScopeInCloud): PodDefaults => {
    const owner = scope.cr.spec.controlPlaneRef;
    // A source without a copy belongs to an edit that is held, which must not keep a backup from starting.
    const entries = selectAuxiliaryOverrides(listCloudOverrides(scope), section).map((entry) => ({
      ...entry,
      files: entry.files?.filter((source) => getFileCopy(scope, owner, source)),
    }));
    return entries.length === 0 ? {} : { overrides: { entries, componentIds: [], owner } };
  };
}
