/** A small operator that uses only the public API of version 0.3.0. */
import { z, type KindDefinition, type ManagedResource, type RenderContext } from 'openstack-operator';
import { expect, onTestFinished } from 'vitest';
import { library } from './exercise.ts';

export const declaration = {
  name: 'wiki-operator',
  application: 'Wiki',
  group: 'wiki.example.com',
  version: 'v1',
  settings: { imagePrefix: 'docker.io/library' },
};
export const operator = library.defineOperator(declaration);
export const apiVersion = 'wiki.example.com/v1';

const spec = z.strictObject({ tag: z.string().max(8) });
export type Spec = z.output<typeof spec>;
export type Scope = RenderContext<Spec>;

/** Returns the first argument of `defineKind` or `defineOperation`. */
export const describeKind = (kind = 'Wiki') => ({
  operator,
  kind,
  plural: `${kind.toLowerCase()}s`,
  description: 'A test kind.',
  spec,
});
export const stepOf = (...resources: ManagedResource<Spec>[]) => ({ description: 'The objects exist.', resources });
export const defineWiki = (...resources: ManagedResource<Spec>[]) =>
  library.defineKind(describeKind(), { version: 1, steps: { Deployed: stepOf(...resources) } });
export const defineDatabase = () =>
  library.defineKind(describeKind('Database'), { version: 1, steps: { Deployed: stepOf(declareServer()) } });

export const image = ({ cr }: Scope) => `docker.io/library/busybox:${cr.spec.tag}`;
export const container = (scope: Scope) => ({
  name: 'app',
  image: image(scope),
  user: 1,
  command: ['app'],
  mounts: [],
});
export const pod = (scope: Scope) => library.restrictedPodSpec(scope, container(scope));
export const declareServer = (id = 'server') => library.deploymentResource<Spec>({ id, replicas: () => 1, image, pod });
export const declareJob = () =>
  library.jobResource<Spec>({ id: 'migrate', container, inputs: ({ cr }) => ({ tag: cr.spec.tag }) });

/** Starts an operator on a simulated cluster, and creates the resource `team` of the first kind with the tag 1. */
export async function deploy(...kinds: [KindDefinition, ...KindDefinition[]]) {
  const cluster = await library.createTestCluster({ kinds });
  const started = await cluster.start();
  onTestFinished(() => started.kill());
  const { kind } = kinds[0].type;
  await cluster.apply(kind, 'team', { tag: '1' });
  const team = () => cluster.cr(kind, 'team');
  const waitFor = async (predicate: () => boolean): Promise<void> =>
    expect(await cluster.clock.advanceUntil(predicate, 600_000), team()?.status?.waitingFor).toBe(true);
  const isCurrent = () => team()?.status?.observedGeneration === team()?.metadata.generation;
  return {
    ...cluster,
    team,
    waitFor,
    waitForReady: () => waitFor(() => isCurrent() && library.isReady(team())),
    /** Sets the tag, and runs the operator for two minutes. */
    setTag: async (tag: string): Promise<void> => {
      await cluster.apply(kind, 'team', { tag });
      await cluster.clock.advance(120_000);
    },
    /** Returns the tag that the Deployment of a managed resource runs. */
    readTag: (id = 'server') =>
      cluster.get(library.Builtin.Deployment, `team-${id}`)?.spec?.template.spec?.containers[0]?.image?.split(':')[1],
  };
}
