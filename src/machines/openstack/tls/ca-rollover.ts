import * as z from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { shortKeyID } from '../../engine/certificates.ts';
import type { CheckpointPatch } from '../../engine/checkpoint.ts';
import {
  cachedPerContext,
  managedResourceName,
  type CachedPod,
  type RenderContext,
} from '../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../engine/workflow.ts';
import { certificatesOfPod } from '../../resources/pods/pod-certificates.ts';
import { isNodeUnreachable } from '../../resources/pods/pods.ts';
import { getCachedSecret } from './candidate-certificate.ts';
import { earliestExpiryTime } from './lifetime.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';

export type CARolloverState = 'Idle' | 'DistributingCA' | 'ReplacingCertificates' | 'RemovingOldCA';

/** The workflow that replaces a certificate's dedicated CA, and functions that report and record its progress. */
export interface CARollover<Spec> {
  readonly workflow: Workflow<Spec, CARolloverState>;
  /** Returns a status message that names the Pods that the rollover is waiting for, or undefined if there are none. */
  readonly describeWait: (scope: RenderContext<Spec>) => string | undefined;
  /**
   * Saves the key IDs of the old CAs in the checkpoint until no Pod trusts them. `RemovingOldCA` needs the saved IDs,
   * because it removes the old CAs from the Secret.
   */
  readonly checkpointPatch: (scope: RenderContext<Spec>) => CheckpointPatch;
}

export interface CARolloverOptions<Spec> {
  /** The name suffix of the certificate's Secret. The CA's Secret has the suffix `<id>-ca`. */
  readonly id: string;
  readonly isUnused?: (spec: Spec) => boolean;
  /**
   * A prefix for the workflow name, as in `ClusterCARollover`. Set it if a kind has several CAs, so that their
   * workflows and guards have unique names.
   */
  readonly qualifier?: 'Chassis' | 'Cluster' | 'Console' | 'Identity' | 'Libvirt' | 'QEMU';
  /**
   * Set if the Pods reload the Secret without a restart. The operator cannot observe a reload, so each state lasts
   * until the Secret has been unchanged for this many milliseconds.
   */
  readonly reloadDelayMs?: number;
}

interface Rollover {
  /** The short key IDs of the old CAs. */
  readonly oldCAIDs: readonly string[];
  readonly isNewCATrusted: boolean;
  readonly isOldCAUnused: boolean;
  /** The event that the rollover waits for, as a phrase that follows "waiting for". */
  readonly blocker?: string | undefined;
}

/**
 * Defines the workflow that replaces a dedicated CA, so that the Pods trust each other at all times (ADR 17). Its state
 * is derived from the CA's Secret, the certificate's Secret and the Pods.
 */
export function defineCARollover<Spec>(options: CARolloverOptions<Spec>): CARollover<Spec> {
  const { id, isUnused, qualifier, reloadDelayMs } = options;
  const ca = qualifier === undefined ? 'CA' : `${qualifier.toLowerCase()} CA`;
  const [replaced, trusted, unused] = [`${ca} replaced`, `all Pods trust new ${ca}`, `no Pod uses old ${ca}`];
  const getRollover = cachedPerContext((scope: RenderContext<Spec>) =>
    isUnused?.(scope.cr.spec) === true ? undefined : observeRollover(scope, options),
  );
  const describeWait = (scope: RenderContext<Spec>): string | undefined => {
    const blocker = getRollover(scope)?.blocker;
    return blocker && `Secret/${managedResourceName(scope, id)}: the switch to a new CA is waiting for ${blocker}`;
  };
  const load = reloadDelayMs === undefined ? 'restart to load' : 'reload';
  const progress = (step: number) => (scope: RenderContext<Spec>) => ({ step, total: 3, message: describeWait(scope) });
  const workflow = defineWorkflow<Spec, CARolloverState, string>({
    name: `${qualifier ?? ''}CARollover`,
    description: `Replaces the CA in the Secret <name>-${id}-ca without interrupting TLS connections.`,
    activity: 'Progressing',
    runType: 'Rotation',
    guards: {
      [replaced]: (scope) => getRollover(scope) !== undefined,
      [trusted]: (scope) => getRollover(scope)?.isNewCATrusted === true,
      [unused]: (scope) => getRollover(scope)?.isOldCAUnused === true,
    },
    states: {
      Idle: {
        description: 'No CA rollover is in progress.',
        transitions: [{ guard: replaced, target: 'DistributingCA' }],
      },
      DistributingCA: {
        description: `The operator adds the new CA to the trust bundle, and the Pods ${load} it.`,
        runs: [id],
        progress: progress(1),
        transitions: [{ guard: trusted, target: 'ReplacingCertificates' }],
      },
      ReplacingCertificates: {
        description: `The new CA signs a new certificate, and the Pods ${load} it.`,
        runs: [id],
        progress: progress(2),
        transitions: [{ guard: unused, target: 'RemovingOldCA' }],
      },
      RemovingOldCA: {
        description: `The operator removes the old CA from the trust bundle, and the Pods ${load} the bundle.`,
        runs: [id],
        progress: progress(3),
      },
    },
  });
  return {
    workflow,
    describeWait,
    checkpointPatch: (scope) => {
      const { oldCAIDs = [] } = getRollover(scope) ?? {};
      return { entries: oldCAEntry(id).write(oldCAIDs.length === 0 ? undefined : oldCAIDs) };
    },
  };
}

const oldCAEntry = defineEntryPerResource('old-ca', 'data', z.array(z.string()));

function observeRollover<Spec>(
  scope: RenderContext<Spec>,
  { id, reloadDelayMs }: CARolloverOptions<Spec>,
): Rollover | undefined {
  const read = (suffix: string) => getCachedSecret(scope, managedResourceName(scope, suffix))?.certificates;
  const [current] = read(`${id}-ca`)?.chain ?? [];
  const { chain: [, issuer] = [], caCertificates: bundle = [] } = read(id) ?? {};
  if (current === undefined || issuer === undefined) return undefined;
  const newID = shortKeyID(current.subjectKeyID);
  const isInBundle = bundle.some(({ pem }) => pem === current.pem);
  const blockedBy = (cause: string, matches: Parameters<typeof findPodByCertificates>[1]): Rollover['blocker'] => {
    if (reloadDelayMs !== undefined)
      return isRecentlyChanged(scope, id, reloadDelayMs) ? 'the Pods to reload the Secret' : undefined;
    const pod = findPodByCertificates(scope, matches);
    return pod && `Pod/${pod.metadata.name} to be replaced, because ${cause}`;
  };
  const oldCAIDs = bundle
    .filter((other) => other.pem !== current.pem && scope.now < earliestExpiryTime([other]))
    .map(({ subjectKeyID }) => shortKeyID(subjectKeyID));

  if (!isInBundle) return { oldCAIDs, isNewCATrusted: false, isOldCAUnused: false };
  if (issuer.pem !== current.pem) {
    const issuerID = shortKeyID(issuer.subjectKeyID);
    const blocker = blockedBy(
      'the Pod does not trust the new CA',
      ({ caKeyIDs }) => caKeyIDs.includes(issuerID) && !caKeyIDs.includes(newID),
    );
    return { oldCAIDs, isNewCATrusted: blocker === undefined, isOldCAUnused: false, blocker };
  }
  if (bundle.length > 1) {
    const blocker = blockedBy('the Pod still uses a certificate signed by the previous CA', ({ leaves }) =>
      leaves.some(({ issuerID }) => oldCAIDs.includes(issuerID)),
    );
    return { oldCAIDs, isNewCATrusted: true, isOldCAUnused: blocker === undefined, blocker };
  }
  const removedIDs = oldCAEntry(id)
    .read(scope.checkpoint)
    ?.filter((keyID) => keyID !== newID);
  if (removedIDs === undefined) return undefined;
  const blocker = blockedBy('the Pod still trusts the previous CA', ({ caKeyIDs }) =>
    caKeyIDs.some((keyID) => removedIDs.includes(keyID)),
  );
  if (blocker === undefined) return undefined;
  return { oldCAIDs: removedIDs, isNewCATrusted: true, isOldCAUnused: true, blocker };
}

/**
 * Returns true if the operator changed the Secret within the last `delayMs`. A timestamp more than `delayMs` in the
 * future is treated as old, so that a wrong clock cannot block the rollover.
 */
function isRecentlyChanged<Spec>(scope: RenderContext<Spec>, id: string, delayMs: number): boolean {
  const changedAt = getCachedSecret(scope, managedResourceName(scope, id))?.metadata.annotations?.[
    scope.operator.annotations.rotatedAt
  ];
  return Math.abs(scope.now - Date.parse(changedAt ?? '')) < delayMs;
}

/** If a Pod still exists this long after its grace period, the operator assumes that its kubelet is down. */
const terminationMarginMs = 60_000;

/**
 * Returns any Pod in the namespace whose certificates satisfy `matches`. The Pod may belong to another custom resource.
 * The search skips exited Pods, Pods stuck terminating and Pods on unreachable nodes, so that they cannot block a CA
 * rollover.
 */
function findPodByCertificates<Spec>(
  { operator, lookup, now }: RenderContext<Spec>,
  matches: (certificates: ReturnType<typeof certificatesOfPod>, pod: CachedPod) => boolean,
): KubeObject | undefined {
  const hasExited = ({ status }: CachedPod): boolean => ['Succeeded', 'Failed'].includes(status?.phase ?? '');
  const isStuckTerminating = ({ metadata }: KubeObject): boolean =>
    Date.parse(metadata.deletionTimestamp ?? '') + terminationMarginMs < now;
  return lookup
    .namespacePods()
    .filter(
      (pod) =>
        !hasExited(pod) &&
        !isNodeUnreachable(pod) &&
        !isStuckTerminating(pod) &&
        matches(certificatesOfPod(operator, pod), pod),
    )
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))[0];
}
