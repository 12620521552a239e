import type { ManagedResource } from '../../engine/managed-resource.ts';
import { egressNetworkPolicy, type StoreAccess } from '../../resources/network/egress-policy.ts';
import { brokerClaimId, externalBrokerSecrets } from '../clients/external-brokers.ts';

/** These Jobs must reach a store of a spec that is not accepted yet. They fetch no user-supplied URL. */
const storeClaimIds = [brokerClaimId, 'ceph-claim', 's3-claim'];

/** Declares the egress policy of a service, which allows its external brokers and `stores`. */
export function serviceEgressPolicy<Spec>(stores?: StoreAccess<Spec>): ManagedResource<Spec> {
  return egressNetworkPolicy<Spec>({ brokerSecrets: externalBrokerSecrets, exemptComponents: storeClaimIds, stores });
}
