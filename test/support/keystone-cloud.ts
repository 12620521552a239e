import { expect } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { defaultSettings } from '../../src/machines/engine/settings.ts';
import { isReady, namespace, readyCloud, testCloud, type TestCloud } from './cloud.ts';

const resources = ['MariaDB', 'Memcached', 'Keystone'] as const;

export const at = (name: string) => ({ namespace, name });

/** MariaDB, Memcached and Keystone, up, on virtual time; `before` what is there already. */
export async function cloudWith(
  specs: Partial<Record<(typeof resources)[number], object>> = {},
  before?: (cloud: TestCloud) => Promise<void>,
  settings = defaultSettings,
) {
  const manifests = resources.map((kind) => [kind, kind.toLowerCase(), specs[kind]] as const);
  const cloud = before === undefined ? await readyCloud(manifests, { settings }) : await testCloud();
  await before?.(cloud);
  const operators = [await cloud.start({ settings })];
  const isUp = (): boolean => resources.every((kind) => isReady(cloud.cr(kind, kind.toLowerCase())));
  const apply = async (): Promise<void> => {
    for (const manifest of manifests) await cloud.apply(...manifest);
  };
  await apply();
  expect(await cloud.clock.until(isUp)).toBe(true);
  const begun: string[] = [];
  cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
    if (type === 'ADDED' && object.kind === 'Job') begun.push(object.metadata.name);
  });
  return {
    cloud,
    /** Names of the Jobs that were made since it was up. */
    begun,
    apply,
    isUp,
    isGone: (kind: string) => cloud.clock.until(() => cloud.cr(kind, kind.toLowerCase()) === undefined, 600_000),
    remove: (kind: string, propagationPolicy: 'Background' | 'Foreground' | 'Orphan' = 'Background') =>
      cloud.admin.delete(cloud.typeOf(kind), at(kind.toLowerCase()), { propagationPolicy }),
    /** Every process of the operator dies. */
    kill: () => operators.splice(0).forEach((operator) => operator.kill()),
    start: async (options: Parameters<typeof cloud.start>[0] = {}) => void operators.push(await cloud.start(options)),
    /** Pods that run, by uid. */
    pods: () =>
      cloud.world.api
        .list(Builtin.Pod, { namespace })
        .items.filter(({ metadata }) => metadata.labels?.['batch.kubernetes.io/job-name'] === undefined)
        .map(({ metadata }) => metadata.uid)
        .sort(),
    end: () => {
      operators.splice(0).forEach((operator) => operator.kill());
      cloud.world.stop();
    },
  };
}
