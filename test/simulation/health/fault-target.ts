/** Adapts the cloud to the faults that the model tests inject into one custom resource. */

import { ofType } from '../../../src/kube/object.ts';
import { kinds } from '../../../src/machines/index.ts';
import { openStackOperator } from '../../../src/machines/openstack/operator.ts';
import { loadDigestFunction } from '../../../src/runtime/digest.ts';
import type { ModelCluster } from '../../../src/testing/model/cluster.ts';
import type { FaultTarget } from '../../../src/testing/model/fault-target.ts';
import { namespace } from '../../support/test-cluster.ts';
import { settings, type Cloud } from './cloud.ts';

function unsupported(): never {
  throw new Error('no fault of the catalog needs this method');
}

/** Returns the Glance of the cloud as the target of a fault. */
export async function targetGlance(cloud: Cloud): Promise<FaultTarget> {
  const { admin, clock, world, operator } = cloud;
  const cluster: ModelCluster = {
    kinds,
    namespace,
    settings,
    client: admin,
    transitions: [],
    now: () => clock.now(),
    digest: await loadDigestFunction(openStackOperator, admin, 'operator', cloud.random, new AbortController().signal),
    get: cloud.get,
    list: (type, labels) =>
      world.api.store
        .list(type, namespace)
        .flatMap((object) => ofType(type, object) ?? [])
        .filter(({ metadata }) => Object.entries(labels).every(([key, value]) => metadata.labels?.[key] === value)),
    waitFor: (predicate) => clock.advanceUntil(predicate),
    startOperator: () => operator.start(),
    stopOperator: () => Promise.resolve(operator.stop()),
    injectPodFault: unsupported,
    onChange: unsupported,
    close: unsupported,
  };
  return { cluster, kind: kinds.find(({ type }) => type.kind === 'Glance')!, name: 'cloud-glance', backups: new Map() };
}
