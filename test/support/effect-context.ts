import type { EffectContext } from '../../src/effects/context.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { ownershipSignature } from '../../src/machines/engine/signature.ts';
import type { SandboxApi } from '../../src/tools/sandbox/api/api.ts';
import { createSandboxClient } from '../../src/tools/sandbox/api/client.ts';
import { buildObject, seededRandom, createTestApi } from '../../src/tools/sandbox/test-fixtures.ts';
import { digest } from './render-context.ts';
import { Annotation, MANAGED_BY, openStackOperator } from '../../src/machines/openstack/operator.ts';

/**
 * A context for testing the operator's effects (its API writes) against a private simulated API server. `calls` records
 * the requests that the effects made.
 */
export interface TestEffectContext extends EffectContext {
  readonly api: SandboxApi;
  readonly admin: KubeClient;
  readonly calls: string[];
  readonly cachedObjects: KubeObject[];
}

export function createTestEffectContext(): TestEffectContext {
  const { api } = createTestApi();
  const calls: string[] = [];
  const cachedObjects: KubeObject[] = [];
  const client = new Proxy(createSandboxClient(api), {
    get: (target, verb, receiver) => {
      const call = Reflect.get(target, verb, receiver) as (type: ResourceType, ...rest: unknown[]) => unknown;
      return (type: ResourceType, ...rest: unknown[]) => {
        calls.push(`${String(verb)} ${type.kind}`);
        return call(type, ...rest);
      };
    },
  });
  return {
    operator: openStackOperator,
    api,
    admin: createSandboxClient(api, { manager: 'kubectl' }),
    client,
    calls,
    cachedObjects,
    random: seededRandom(1),
    digest,
    updateCache: (_, response) => void cachedObjects.push(response),
    signal: new AbortController().signal,
  };
}

export const defaultNamespaceRef = (name: string) => ({ namespace: 'default', name });

/**
 * Builds an object owned by the Keystone named `a`. Signed annotations mark the ownership instead of an owner
 * reference, as on the operator's data Secrets and PVCs.
 */
export function ownedObject(type: ResourceType, name: string, rest: Record<string, unknown> = {}): KubeObject {
  const signature = ownershipSignature(
    { sign: digest, namespace: 'default', kind: 'Keystone', name: 'a' },
    type.kind,
    name,
  );
  const annotations = { [Annotation.owner]: 'Keystone/a', [Annotation.signature]: signature };
  const metadata = { labels: { [Label.managedBy]: MANAGED_BY }, annotations };
  return buildObject(type, name, { metadata, ...rest });
}
