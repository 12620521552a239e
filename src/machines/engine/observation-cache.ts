import { computedCell, DependencyGraph, inputCell, type Shape } from '../../kube/dependency-graph.ts';
import type { Checkpoint } from './checkpoint.ts';
import { setResultStore, type CacheReader, type RenderContext, type ResultStore } from './render-context.ts';

type Scope = RenderContext<unknown>;

const resourceShape: Shape = { metadata: {}, status: {} };
const checkpointShape = {
  jobs: {},
  completed: {},
  digests: {},
  volumes: {},
  jobOutputs: {},
  entries: {},
  handledRequests: {},
} satisfies Partial<Record<keyof Checkpoint, Shape>>;

/**
 * Keeps the results of `cachedPerContext` functions from one evaluation of a custom resource to the next (ADR 1). A cache
 * belongs to one custom resource and one operator process. Discarding it never changes a result.
 */
export class ObservationCache {
  readonly #graph = new DependencyGraph();
  #current!: Scope;
  #tracked: Scope | undefined;
  #nested: ObservationCache | undefined;

  /** The cache for a second context that is evaluated while a computation of this cache is running. */
  get nested(): ObservationCache {
    return (this.#nested ??= new ObservationCache());
  }

  /** Makes the `cachedPerContext` functions use this cache when they are called with `scope`. */
  attach(scope: Scope): void {
    setResultStore(scope, (compute, key) => {
      if (scope !== this.#current) this.#graph.advance();
      this.#current = scope;
      return this.#get(compute, key);
    });
  }

  readonly #get: ResultStore = (compute, key) =>
    this.#graph.get(compute, key, () => computedCell(() => compute((this.#tracked ??= this.#trackContext()), key)));

  /** Reads an input. `group` and `key` must identify all values that `read` captures. */
  #input<Value>(group: unknown, key: unknown, read: (scope: Scope) => Value): Value {
    return this.#graph.get(group, key, () => inputCell(() => read(this.#current)));
  }

  /** Returns a context that shows the current one and records each read. The compiler reports a missing field. */
  #trackContext(): Required<Scope> {
    const graph = this.#graph;
    const { operator, kind, name, namespace, digest, sign } = this.#current;
    const cr = graph.inputByField(() => this.#current.cr, resourceShape);
    const checkpoint = graph.inputByField(() => this.#current.checkpoint, checkpointShape);
    const statusCheckpoint = graph.inputByField(() => this.#current.statusCheckpoint, checkpointShape);
    const attempts = graph.inputByField(() => this.#current.attempts, {});
    const field = <Name extends keyof Scope>(key: Name) => this.#input('field', key, (scope) => scope[key]);
    const getCustomResource: Scope['getCustomResource'] = (otherKind, otherName) =>
      graph.get(getCustomResource, `${otherKind}/${otherName}`, () =>
        graph.inputByField(() => this.#current.getCustomResource(otherKind, otherName), resourceShape),
      );
    const tracked: Required<Scope> = {
      // These fields never change.
      operator,
      kind,
      name,
      namespace,
      digest,
      sign,
      get settings() {
        return field('settings');
      },
      get cr() {
        return graph.read(cr);
      },
      get checkpoint() {
        return graph.read(checkpoint);
      },
      get statusCheckpoint() {
        return graph.read(statusCheckpoint);
      },
      get attempts() {
        return graph.read(attempts);
      },
      get now() {
        return field('now');
      },
      get ingressRules() {
        return field('ingressRules');
      },
      get namespaceTerminating() {
        return field('namespaceTerminating');
      },
      get isSpecChecked() {
        return field('isSpecChecked') === true;
      },
      get isAwaitingApproval() {
        return field('isAwaitingApproval') === true;
      },
      lookup: this.#trackLookup(),
      getCustomResource,
      dependency: (key) =>
        this.#input('dependency', key, (scope) => {
          const resolved = scope.dependency(key);
          return { ...resolved, object: getCustomResource(resolved.kind, resolved.name) };
        }),
      hasDependency: (key) => this.#input('hasDependency', key, (scope) => scope.hasDependency(key)),
      dependents: () => this.#input('dependents', '', (scope) => scope.dependents()),
      deployedImages: (object) => this.#input('deployedImages', object, (scope) => scope.deployedImages(object)),
      findUnhealthyStep: () => this.#input('findUnhealthyStep', '', (scope) => scope.findUnhealthyStep()),
      pendingRequest: (key) => this.#input('pendingRequest', key, (scope) => scope.pendingRequest(key)),
      podDefaults: () => this.#input('podDefaults', '', (scope) => scope.podDefaults()),
      workflowState: (workflow) =>
        this.#input('workflowState', workflow.name, (scope) => scope.workflowState(workflow)),
    };
    setResultStore(tracked, this.#get);
    return tracked;
  }

  #trackLookup(): Required<CacheReader> {
    const call = <Value>(method: keyof CacheReader, args: unknown, read: (lookup: CacheReader) => Value): Value =>
      this.#input(method, JSON.stringify(args), ({ lookup }) => read(lookup));
    return {
      get: (type, { namespace, name }) => {
        const ref = namespace === undefined ? { name } : { namespace, name };
        return this.#input(type, `${namespace}/${name}`, ({ lookup }) => lookup.get(type, ref));
      },
      isExistenceUnknown: (type, ref) =>
        call('isExistenceUnknown', [type, ref], (lookup) => lookup.isExistenceUnknown(type, ref)),
      query: (query) => call('query', query, (lookup) => lookup.query(query)),
      isLoading: (query) => call('isLoading', query, (lookup) => lookup.isLoading?.(query) === true),
      isServed: (type) => call('isServed', type, (lookup) => lookup.isServed(type)),
      diagnosis: (uid) => call('diagnosis', uid, (lookup) => lookup.diagnosis(uid)),
      imagePull: (uid) => call('imagePull', uid, (lookup) => lookup.imagePull(uid)),
      replacementVerdict: (key) => call('replacementVerdict', key, (lookup) => lookup.replacementVerdict(key)),
      listLabeled: (type, owner) =>
        call('listLabeled', [type.group, type.kind, owner?.kind, owner?.name], (lookup) =>
          lookup.listLabeled(type, owner),
        ),
      nodesRunning: ({ kind, name }, component) =>
        call('nodesRunning', [kind, name, component], (lookup) => lookup.nodesRunning({ kind, name }, component)),
      namespaceResources: () => call('namespaceResources', '', (lookup) => lookup.namespaceResources()),
      namespacePods: () => call('namespacePods', '', (lookup) => lookup.namespacePods()),
      pods: (namespace, labels) => call('pods', [namespace, labels], (lookup) => lookup.pods(namespace, labels)),
    };
  }
}
