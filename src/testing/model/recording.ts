/** Records the changes in a cluster for the report of a failed path. */
import type { KubeClient } from '../../kube/client.ts';
import type { SimulatedCluster } from '../../tools/sandbox/cluster.ts';
import type { Actor, ObjectChange, Trace } from '../report/trace.ts';

type ChangeListener = (change: ObjectChange) => void;

/** Reports the changes in a simulated cluster. A change belongs to `actor` if it was made through `attribute(actor)`. */
export function observeChanges(world: SimulatedCluster, now: () => number) {
  let current: Actor = 'cluster';
  return {
    onChange: (listener: ChangeListener): void =>
      void world.api.store.subscribe(undefined, ({ type, object }) =>
        listener({ type, object, actor: current, at: now() }),
      ),
    attribute: (actor: Actor, client: KubeClient): KubeClient => {
      // The simulated API server applies a write before it returns the promise.
      const send = <T>(write: () => T): T => {
        current = actor;
        const response = write();
        current = 'cluster';
        return response;
      };
      return {
        ...client,
        create: (...args) => send(() => client.create(...args)),
        apply: (...args) => send(() => client.apply(...args)),
        replace: (...args) => send(() => client.replace(...args)),
        mergePatch: (...args) => send(() => client.mergePatch(...args)),
        delete: (...args) => send(() => client.delete(...args)),
      };
    },
  };
}

/** Records the changes of a cluster while `log` grows. Returns a function that returns the trace so far. */
export function recordTrace(
  cluster: { onChange(listener: ChangeListener): void },
  log: readonly string[],
): () => Trace {
  const changes: ObjectChange[] = [];
  const positions: number[] = [];
  cluster.onChange((change) => {
    while (positions.length < log.length) positions.push(changes.length);
    changes.push(change);
  });
  return () => ({
    changes: [...changes],
    actions: log.map((text, index) => ({ text, position: positions[index] ?? changes.length })),
  });
}
