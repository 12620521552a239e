import type { EffectContext } from '../../src/effects/ports.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import { Annotation, Label, MANAGED_BY } from '../../src/machines/engine/annotations.ts';
import { ownershipSignature } from '../../src/machines/engine/proof.ts';
import type { SandboxApi } from '../../src/sandbox/api/api.ts';
import { createSandboxClient } from '../../src/sandbox/api/client.ts';
import { buildObject, seededRandom, createTestApi } from '../../src/sandbox/test-world.ts';
import { digest } from './scope.ts';

/** What the effects act through, on an API server of their own; `calls` are the requests they made. */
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

/** A child that holds data, so that an annotation tells whose it is. */
export function ownedObject(type: ResourceType, name: string, rest: Record<string, unknown> = {}): KubeObject {
  const signature = ownershipSignature(
    { sign: digest, namespace: 'default', kind: 'Keystone', name: 'a' },
    type.kind,
    name,
  );
  const annotations = { [Annotation.owner]: 'Keystone/a', [Annotation.proof]: signature };
  const metadata = { labels: { [Label.managedBy]: MANAGED_BY }, annotations };
  return buildObject(type, name, { metadata, ...rest });
}
