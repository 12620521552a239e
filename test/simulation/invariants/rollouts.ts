import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import {
  getPath,
  findStoredObject,
  findManagingKind,
  formatKindAndName,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';

const workloadKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

/** Checks the part of invariant I3 that covers rollouts: Pods do not restart if their configuration is unchanged. */
export function createRolloutChecker(ctx: InvariantContext): InvariantChecker {
  /** The Secret data of each workload (such as a Deployment) at its last Pod template change, keyed by workload UID. */
  const secretDataByUid = new Map<string, readonly unknown[]>();
  /** Every combination of workload UID and configuration digest seen so far. */
  const seenDigests = new Set<string>();

  return {
    onObjectChanged: ({ type, object, previous }) => {
      if (
        !workloadKinds.includes(object.kind ?? '') ||
        type === 'DELETED' ||
        findManagingKind(ctx, object) === undefined
      )
        return;
      const [before, after] = [previous, object].map((version) => getPath(version, 'spec', 'template'));
      if (isDeepStrictEqual(before, after)) return;
      const { uid = '' } = object.metadata;
      const secretData = [...secretsOf(ctx, object), tlsModeOf(ctx, object)];
      const digest = `${uid} ${String(getPath(after, 'metadata', 'annotations', Annotation.config))}`;
      // Allows a rollout to an earlier configuration in scenarios that revert changes. A delayed Pod template update
      // can arrive after the Secret is reverted. The operator must then revert the template too.
      const isReverted = ctx.ignoreGenerations && seenDigests.has(digest);
      seenDigests.add(digest);
      const isSame = isDeepStrictEqual(secretDataByUid.get(uid), secretData) && !ctx.isUserWrite();
      if (isSame && !isReverted && isDeepStrictEqual(withoutDigest(before), withoutDigest(after)))
        ctx.reportViolation(
          'I3',
          `${formatKindAndName(object)} restarts its Pods, though its configuration is unchanged`,
        );
      secretDataByUid.set(uid, secretData);
    },
  };
}

/** A new TLS mode counts as new configuration, because the Pods must drop their cached catalog (ADR 18). */
function tlsModeOf(ctx: InvariantContext, workload: KubeObject): unknown {
  const kind = findManagingKind(ctx, workload);
  const { namespace = '', labels } = workload.metadata;
  const cr = kind && findStoredObject(ctx, kind.type, namespace, labels?.[Label.instance] ?? '');
  return getPath(cr, 'spec', 'tls', 'mode');
}

function secretsOf(ctx: InvariantContext, workload: KubeObject): readonly unknown[] {
  const volumes = (getPath(workload, 'spec', 'template', 'spec', 'volumes') ?? []) as {
    secret?: { secretName: string };
  }[];
  return volumes.flatMap(({ secret }) =>
    secret === undefined
      ? []
      : [findStoredObject(ctx, Builtin.Secret, workload.metadata.namespace ?? '', secret.secretName)?.['data']],
  );
}

function withoutDigest(template: unknown): unknown {
  const copy = structuredClone(template) as { metadata?: { annotations?: Record<string, string> } };
  delete copy.metadata?.annotations?.[Annotation.config];
  delete copy.metadata?.annotations?.[Annotation.certificates];
  return copy;
}
