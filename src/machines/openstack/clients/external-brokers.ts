/** Selects the URLs of a service's external brokers. A running service keeps a URL until its successor is claimed. */

import { Builtin } from '../../../kube/object.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { secretDigest } from '../../resources/data/secret.ts';

type Scope = RenderContext<unknown>;

export const brokerClaimId = 'broker-claim';

interface BrokerSpec {
  readonly messageQueue?: { readonly secretName?: string };
  readonly notifications?: { readonly external?: { readonly secretName: string } };
}

interface ExternalBroker {
  readonly purpose: 'RPC' | 'notifications';
  /** The URL in the user's Secret. */
  readonly requested: SecretValueRef;
  /** The key of the `-config` Secret that keeps the URL in use. */
  readonly copyKey: string;
  /** The URL that the Pods may use. Undefined if a running service has none for this Secret yet. */
  readonly usable: SecretValueRef | undefined;
}

/** Returns true if a Pod of the service could restart and read a changed configuration. */
export const isRunning = cachedPerContext(
  ({ checkpoint, cr, lookup }: Scope): boolean =>
    isProvisioned(checkpoint, cr) ||
    lookup.listLabeled(Builtin.Deployment).some((each) => getControllerRef(each)?.uid === cr.metadata.uid),
);

export const listExternalBrokers = cachedPerContext((scope: Scope): readonly ExternalBroker[] => {
  const { messageQueue, notifications } = scope.cr.spec as BrokerSpec;
  const brokers = [
    ['RPC', messageQueue?.secretName, 'broker'],
    ['notifications', notifications?.external?.secretName, 'brokerWithoutQuery'],
  ] as const;
  return brokers.flatMap(([purpose, secret, encoding]): ExternalBroker[] => {
    if (secret === undefined) return [];
    const requested = { secret, key: 'transport_url', providedBy: 'user', encoding } as const;
    const copyKey = `${purpose.toLowerCase()}-url-${unkeyedHash(secret)}`;
    const claimed = scope.checkpoint.jobs[brokerClaimId]?.[purpose];
    // A first deployment needs no copy, because the order of the steps keeps its Pods from starting.
    if (!isRunning(scope) || (claimed !== undefined && claimed === secretDigest(scope, requested)))
      return [{ purpose, requested, copyKey, usable: requested }];
    const copy = { secret: managedResourceName(scope, 'config'), key: copyKey, encoding };
    // The Job belongs to the newest spec, so a deleted configuration of the accepted revision cannot wait for it.
    const fallback = scope.isSpecChecked === true ? requested : undefined;
    return [{ purpose, requested, copyKey, usable: secretDigest(scope, copy) === undefined ? fallback : copy }];
  });
});

/** Returns the URL for a configuration file, or undefined if the service has no such external broker. */
export function getExternalBrokerUrl(scope: Scope, purpose: ExternalBroker['purpose']): SecretValueRef | undefined {
  const broker = listExternalBrokers(scope).find((each) => each.purpose === purpose);
  return broker?.usable ?? broker?.requested;
}

/** Returns the copies of the URLs in use, as files for the `-config` Secret. */
export function brokerUrlFiles(scope: Scope): FileTemplates {
  return Object.fromEntries(
    listExternalBrokers(scope).map(({ copyKey, requested, usable = requested }) => [
      copyKey,
      [{ ...usable, encoding: 'verbatim' }],
    ]),
  );
}

/** Returns the names of the Secrets that hold the URLs in use. */
export function externalBrokerSecrets(scope: Scope): readonly string[] {
  return listExternalBrokers(scope).map(({ requested, usable = requested }) => usable.secret);
}
