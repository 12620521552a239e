import { ignoreApiError } from '../../../../kube/errors.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { apiVersionOf, BackendTLSPolicy, Certificate, HTTPRoute, type KubeObject } from '../../../../kube/object.ts';
import type { KindDefinition } from '../../../../machines/engine/kind.ts';
import type { CopyOptions } from '../../../plan/cluster-copy.ts';
import { checkAdmission } from './admission.ts';
import { checkCapacity } from './capacity.ts';
import { checkDistribution } from './distribution.ts';
import { checkGateways, checkIngressClasses } from './exposure.ts';
import { renderCloud } from './render.ts';
import { failed, passed, runChecks, type CheckResult, type Finding } from './result.ts';
import { checkStorage } from './storage.ts';
import { withNamespaceArchitecture, checkArchitecture } from './architecture.ts';

/**
 * Checks whether a cluster can run the manifests. It sends only reads and dry runs, and needs no operator or CRDs.
 * It also returns the objects that the manifests result in.
 *
 * @throws PlanError if a manifest is invalid.
 */
export async function checkCluster(
  client: KubeClient,
  kinds: readonly KindDefinition[],
  manifests: readonly KubeObject[],
  options: CopyOptions,
): Promise<{ results: CheckResult[]; objects: readonly KubeObject[] }> {
  const settings = await withNamespaceArchitecture(client, options.namespace, options.settings);
  const { objects, findings } = await renderCloud(kinds, manifests, { ...options, settings });
  const simulated = findings.map((finding) => Object.assign({ check: 'Manifests' }, finding));
  return { results: [...simulated, ...(await checkObjects(client, options.namespace, objects))], objects };
}

/** Runs the checks of `checkCluster` on the objects of a simulation that has already run. */
export function checkObjects(
  client: KubeClient,
  namespace: string,
  objects: readonly KubeObject[],
): Promise<CheckResult[]> {
  return runChecks({
    StorageClass: () => checkStorage(client, namespace, objects),
    Architecture: () => checkArchitecture(client, objects),
    Capacity: () => checkCapacity(client, objects),
    Distribution: () => checkDistribution(client, objects),
    'Pod Security': () => checkAdmission(client, namespace, objects),
    APIs: () => checkOptionalApis(client, namespace, objects),
    Gateway: () => checkGateways(client, namespace, objects),
    IngressClass: () => checkIngressClasses(client, objects),
  });
}

const optionalApis = [
  { type: HTTPRoute, remedy: 'Install the Gateway API CRDs and a Gateway controller.' },
  {
    type: BackendTLSPolicy,
    remedy: 'Install Gateway API 1.4 or later, or set spec.endpoints.public.gateway.backendTLS to false.',
  },
  { type: Certificate, remedy: 'Install cert-manager, or remove the issuer from spec.tls.' },
];

function checkOptionalApis(client: KubeClient, namespace: string, objects: readonly KubeObject[]): Promise<Finding[]> {
  const needed = optionalApis.filter(({ type }) => objects.some(({ kind }) => kind === type.kind));
  return Promise.all(
    needed.map(async ({ type, remedy }) => {
      const name = `${type.kind} (${apiVersionOf(type)})`;
      const list = await ignoreApiError(client.list<KubeObject>(type, { namespace, limit: 1 }), 'NotFound');
      return list === undefined ? failed(`${name} is not installed.`, remedy) : passed(`${name} is installed.`);
    }),
  );
}
