import type { V1PodSpec } from '@kubernetes/client-node';
import { renderObjectFiles } from '../../src/effects/render.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../src/kube/object.ts';
import type { ManagedResource } from '../../src/machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { parseJobInputs, type Checkpoint } from '../../src/machines/engine/checkpoint.ts';
import { secretContentDigest, type RenderContext } from '../../src/machines/engine/render-context.ts';
import { createTestEffectContext } from '../support/effect-context.ts';
import {
  digest,
  buildLiveObject,
  ownershipAnnotationsFor,
  readyMariaDbWithStatus,
  createRenderContext,
} from '../support/render-context.ts';
import { launchedCommand } from '../support/launched-command.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';
import { mountPrograms } from '../support/programs.ts';

/** A custom resource and the Secrets that it reads. `secrets` maps each Secret name to its keys and values. */
export interface ResourceFixture {
  readonly kind: KindDefinition;
  readonly name: string;
  readonly spec?: object;
  readonly secrets: Readonly<Record<string, Readonly<Record<string, string | Uint8Array>>>>;
  /** The owners of the Secrets that belong to another resource, such as `Neutron/neutron`, by Secret name. */
  readonly secretOwners?: Readonly<Record<string, string>> | undefined;
}

/** Replaces container paths and addresses with local ones. It is applied to template text, never to Secret values. */
export type HostPathRewriter = (text: string) => string;

const ctx = createTestEffectContext();

/** Renders the configuration files of a resource with the same code that the operator uses in production. */
export async function renderConfigFiles(
  fixture: ResourceFixture,
  rewriteForHost: HostPathRewriter = (text) => text,
  id = 'config',
): Promise<Record<string, string>> {
  const action = planConfigSecret(fixture, id);
  const files = Object.fromEntries(
    Object.entries(action.files ?? {}).map(([file, text]) => [
      file,
      text.map((part) => (typeof part === 'string' ? rewriteForHost(part) : part)),
    ]),
  );
  const { data } = await renderObjectFiles(
    { object: action.object, files },
    { ...ctx, client: fakeSecretClient(fixture.secrets) },
  );
  return Object.fromEntries(
    Object.entries(data as Record<string, string>).map(([file, text]) => [
      file,
      Buffer.from(text, 'base64').toString(),
    ]),
  );
}

/**
 * Returns a Job container's command, environment and mounted Secret files. Each file is a `[path, text]` pair. `files`
 * holds the `subPath` mounts, and `directoryFiles` holds the directory mounts. `containerName` selects another
 * container than the first. `id` can also name a Deployment.
 */
export async function renderJobContainer(
  fixture: ResourceFixture,
  id: string,
  rewriteForHost: HostPathRewriter,
  checkpoint: Partial<Checkpoint> = {},
  containerName?: string,
) {
  const resource = findManagedResource(fixture.kind, id);
  const objects = [...secretObjects(fixture), currentConfigSecret(fixture)];
  // A cleanup Job undoes an earlier Job, and is skipped unless that Job has completed. So add the earlier Job to the
  // checkpoint (the operator's record of completed Jobs).
  const storedCheckpoint =
    resource.undoes === undefined ? checkpoint : { dataID: 'd1', jobs: { [resource.undoes]: {} } };
  const { action, message } = resource.observe(buildRenderContext(fixture, { objects, checkpoint: storedCheckpoint }));
  if (action?.verb !== 'create') throw new Error(`${fixture.kind.declaration.kind}/${fixture.name}: ${id}: ${message}`);
  const { template } = action.object['spec'] as { template: { spec: V1PodSpec } };
  const { containers, initContainers = [], volumes = [] } = template.spec;
  const rewrite = mountPrograms(template, rewriteForHost);
  const container = [...containers, ...initContainers].find(({ name }) => name === (containerName ?? name));
  // The launcher would wait for servers that exist only in a cluster.
  const command = launchedCommand(container);
  const { env = [], volumeMounts = [] } = container ?? {};
  const secrets = { ...fixture.secrets, [`${fixture.name}-config`]: await renderConfigFiles(fixture, rewriteForHost) };
  const readSecretValue = (secret: string, key: string): string => {
    const value = secrets[secret]?.[key];
    if (value === undefined) throw new Error(`${id} reads '${key}' of Secret/${secret}, which does not exist`);
    return Buffer.from(value).toString();
  };
  const files = () =>
    volumeMounts.flatMap(({ name, mountPath, subPath }): [string, string][] => {
      const secret = volumes.find((volume) => volume.name === name)?.secret?.secretName;
      return secret === undefined || subPath === undefined
        ? []
        : [[rewriteForHost(mountPath), readSecretValue(secret, subPath)]];
    });
  const directoryFiles = () =>
    volumeMounts.flatMap(({ name, mountPath, subPath }): [string, string][] => {
      const secret = volumes.find((volume) => volume.name === name)?.secret?.secretName;
      if (secret === undefined || subPath !== undefined) return [];
      return Object.keys(secrets[secret] ?? {}).map((key) => [
        rewriteForHost(`${mountPath}/${key}`),
        readSecretValue(secret, key),
      ]);
    });
  const variables = env.map(({ name, value, valueFrom }): [string, string] => {
    const { name: secret = '', key = '' } = valueFrom?.secretKeyRef ?? {};
    return [name, value === undefined ? readSecretValue(secret, key) : rewrite(value)];
  });
  return { command: command.map(rewrite), env: Object.fromEntries(variables), files, directoryFiles };
}

/** Returns the checkpoint entries that record a successful run of each of these Jobs. */
export function recordedJobRuns(fixture: ResourceFixture, ...ids: readonly string[]): Checkpoint['jobs'] {
  const inputsOf = (id: string) => findManagedResource(fixture.kind, id).observe(buildRenderContext(fixture)).jobInputs;
  return Object.fromEntries(ids.map((id) => [id, parseJobInputs(inputsOf(id)) ?? {}]));
}

function planConfigSecret(fixture: ResourceFixture, id = 'config') {
  const { action, message } = findManagedResource(fixture.kind, id).observe(buildRenderContext(fixture));
  if (action?.verb !== 'create')
    throw new Error(`${fixture.kind.declaration.kind}/${fixture.name}: no configuration Secret is created: ${message}`);
  return action;
}

/** Returns a cached configuration Secret that the operator considers up to date. */
function currentConfigSecret(fixture: ResourceFixture): KubeObject {
  const { object } = planConfigSecret(fixture);
  const content = { [Annotation.content]: secretContentDigest({ digest }, { digests: {} }) };
  const metadata = { ...object.metadata, annotations: { ...object.metadata.annotations, ...content } };
  return buildLiveObject(Builtin.Secret, metadata.name, { ...object, metadata, digests: {} });
}

function findManagedResource(kind: KindDefinition, id: string): ManagedResource<unknown> {
  const found = [...kind.managedResources, ...(kind.plan.cleanUp ?? [])].find((resource) => resource.id === id);
  if (found === undefined) throw new Error(`${kind.declaration.kind} has no managed resource '${id}'`);
  return found;
}

function secretObjects({ secrets, secretOwners = {} }: ResourceFixture): KubeObject[] {
  return Object.entries(secrets).map(([secret, keys]) =>
    buildLiveObject(Builtin.Secret, secret, {
      ...(secret in secretOwners && {
        metadata: { annotations: ownershipAnnotationsFor(Builtin.Secret, secret, secretOwners[secret]) },
      }),
      digests: Object.fromEntries(Object.keys(keys).map((key) => [key, digest(key)])),
    }),
  );
}

function buildRenderContext(
  fixture: ResourceFixture,
  overrides: Parameters<typeof createRenderContext>[0] = {},
): RenderContext<unknown> {
  return createRenderContext<unknown>({
    kind: fixture.kind.declaration.kind,
    name: fixture.name,
    spec: fixture.kind.declaration.spec.parse(fixture.spec ?? {}),
    objects: secretObjects(fixture),
    workflows: fixture.kind.plan.workflows ?? [],
    dependencies: {
      database: readyMariaDbWithStatus({ dataID: 'd1' }),
      identity: readyMariaDbWithStatus({}),
      ...(fixture.kind.type.kind === 'Neutron' && {
        network: readyMariaDbWithStatus({
          northboundDBAddresses: 'ssl:127.0.0.1:9',
          southboundDBAddresses: 'ssl:127.0.0.1:9',
        }),
      }),
    },
    ...overrides,
  });
}

function fakeSecretClient(secrets: ResourceFixture['secrets']): KubeClient {
  const get = (_: ResourceType, { name }: ObjectRef) =>
    Promise.resolve({
      data: Object.fromEntries(
        Object.entries(secrets[name] ?? {}).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
      ),
    });
  return { get } as unknown as KubeClient;
}
