import type { Logger } from 'pino';
import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, qualifiedResourceName } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { OperatorDefinition } from '../machines/engine/operator-definition.ts';

export function getInstallCrdsCommand({ installation }: OperatorDefinition): string {
  return installation.crds ?? installation.operator;
}

/**
 * The names of unavailable CRDs. `missing` CRDs are not installed. `terminating` CRDs are being deleted, along with
 * their custom resources.
 */
export interface UnavailableCrds {
  readonly missing: readonly string[];
  readonly terminating: readonly string[];
}

/** Finds the missing and terminating CRDs of `kinds`. A CRD that cannot be read is assumed to be installed. */
export async function findUnavailableCrds(
  client: KubeClient,
  kinds: readonly KindDefinition[],
): Promise<UnavailableCrds> {
  const names = kinds.map(({ type }) => qualifiedResourceName(type));
  // Read the CRDs one at a time. Each concurrent request would need its own TLS handshake.
  const states = await Array.fromAsync(names, (name) => getCrdState(client, name));
  const namesInState = (state: string): string[] => names.filter((_, index) => states[index] === state);
  return { missing: namesInState('missing'), terminating: namesInState('terminating') };
}

async function getCrdState(client: KubeClient, name: string): Promise<'missing' | 'terminating' | 'installed'> {
  try {
    const { metadata } = await client.get(Builtin.CustomResourceDefinition, { name }, { metadataOnly: true });
    return metadata.deletionTimestamp === undefined ? 'installed' : 'terminating';
  } catch (error) {
    return isApiError(error, 'NotFound') ? 'missing' : 'installed';
  }
}

/**
 * Logs unavailable CRDs at startup. A missing CRD blocks all reconciliation, and a terminating CRD deletes its custom
 * resources.
 */
export function logUnavailableCrds(
  log: Logger,
  operator: OperatorDefinition,
  { missing, terminating }: UnavailableCrds,
): void {
  const installCrdsCommand = getInstallCrdsCommand(operator);
  if (missing.length > 0)
    log.warn(
      `Required CRDs are not installed: ${missing.join(', ')}. Reconciliation starts after you install them. In the source directory of this operator version, run: ${installCrdsCommand}`,
    );
  if (terminating.length > 0)
    log.error(
      `These CRDs are being deleted: ${terminating.join(', ')}. Kubernetes also deletes their custom resources. ` +
        `The workloads keep running and keep their data. To let the operator manage the workloads again, run ${installCrdsCommand}, and then reapply your custom resources`,
    );
}
