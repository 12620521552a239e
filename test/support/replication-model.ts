import { Builtin, type KubeObject, ofType } from '../../src/kube/object.ts';
import { namespace, type TestCluster } from './test-cluster.ts';

interface Volume {
  /** The sequence number of the last simulated write that this volume contains. */
  lastWrite: number;
  /** The newest server version that has run on this volume, encoded as major * 100 + minor. */
  version: number;
}

/**
 * Models data replication between the members (Pods) of a database cluster. Simulated Pods run no real servers. The
 * model has these rules:
 *
 * - A Pod is ready only while it is synced.
 * - A running member syncs from any synced member.
 * - If no member is synced, the cluster bootstraps from the newest volume. It first waits until every member in the
 * members Secret is running.
 * - Synced members write once per second.
 * - An image cannot be pulled if its tag ends in `-missing`.
 */
export class ReplicationModel {
  /**
   * The data safety violations so far. There are two kinds: the cluster bootstraps from an outdated volume, or a server
   * starts on a newer version's data.
   */
  readonly violations: string[] = [];
  readonly #cluster: TestCluster;
  readonly #statefulSet: string;
  /** The volumes, keyed by the UID of their PVC. */
  readonly #volumes = new Map<string | undefined, Volume>();
  readonly #stopped: string[] = [];
  #synced: readonly KubeObject[] = [];
  #lastWrite = 0;
  readonly #blocked: string[] = [];
  #ruleRemovers: (() => void)[] = [];

  constructor(cluster: TestCluster, statefulSet: string) {
    this.#cluster = cluster;
    this.#statefulSet = statefulSet;
    this.#updateReadiness();
  }

  /** Stops the server in the Pod `name` until the returned function is called. */
  stop(name: string): () => void {
    this.#stopped.push(name);
    return () => void this.#stopped.splice(this.#stopped.indexOf(name), 1);
  }

  /** Prevents the Pod `name` from starting until the returned function is called. */
  block(name: string): () => void {
    this.#blocked.push(name);
    return () => {
      this.#blocked.splice(this.#blocked.indexOf(name), 1);
      this.#updateReadiness();
    };
  }

  /** Advances the virtual clock and the model. */
  async run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await this.#cluster.clock.advance(1000);
      this.#step();
    }
  }

  #step(): void {
    const started = this.#cluster.world.api.store
      .list(Builtin.Pod, namespace)
      .filter((pod) => this.#isMember(pod) && isRunning(pod));
    for (const pod of started) this.#checkVersion(pod);
    const count = Number(this.#cluster.readSecret(`${this.#statefulSet}-members`, 'count'));
    const running = started.filter(
      ({ metadata: { name } }) => Number(name.at(-1)) < count && !this.#stopped.includes(name),
    );

    const hasDonor = running.some((pod) => this.#isSynced(pod));
    const bootstraps = !hasDonor && count > 0 && running.length === count;
    if (bootstraps) this.#checkBootstrap(running);
    const synced = hasDonor || bootstraps ? running : [];
    if (synced.length > 0) this.#lastWrite++;
    for (const pod of synced) this.#volumeOf(pod).lastWrite = this.#lastWrite;

    const hasChanged = synced.length !== this.#synced.length || !synced.every((pod) => this.#isSynced(pod));
    this.#synced = synced;
    if (hasChanged) this.#updateReadiness();
  }

  #checkBootstrap(members: readonly KubeObject[]): void {
    if (this.#lastWrite === 0 || members.some((pod) => this.#volumeOf(pod).lastWrite === this.#lastWrite)) return;
    const newest = this.#cluster.world.api.store
      .list(Builtin.PersistentVolumeClaim, namespace)
      .find(
        ({ metadata }) => this.#volumes.get(metadata.uid)?.lastWrite === this.#lastWrite && !metadata.deletionTimestamp,
      );
    if (newest !== undefined)
      this.violations.push(`${members.length} members bootstrap without ${newest.metadata.name}`);
  }

  #checkVersion(pod: KubeObject): void {
    const image = ofType(Builtin.Pod, pod)?.spec?.containers[0]?.image ?? '';
    const [, major, minor] = /:(\d+)\.(\d+)/.exec(image) ?? [];
    const [volume, version] = [this.#volumeOf(pod), Number(major) * 100 + Number(minor)];
    if (version < volume.version) this.violations.push(`${pod.metadata.name} starts ${image} on newer data`);
    volume.version = version;
  }

  #volumeOf({ metadata: { name } }: KubeObject): Volume {
    const uid = this.#cluster.get(Builtin.PersistentVolumeClaim, `data-${name}`)?.metadata.uid;
    if (!this.#volumes.has(uid)) this.#volumes.set(uid, { lastWrite: 0, version: 0 });
    return this.#volumes.get(uid)!;
  }

  /**
   * Updates the readiness of the simulated Pods to match the model. The simulated cluster evaluates Pod behavior
   * overrides only when one is added or removed, so this method replaces them.
   */
  #updateReadiness(): void {
    const { world } = this.#cluster;
    const cannotStart = (pod: KubeObject): boolean =>
      !isRunning(pod) &&
      (this.#blocked.includes(pod.metadata.name) || JSON.stringify(pod['spec']).includes('-missing"'));
    const previous = this.#ruleRemovers;
    const isUnsynced = (pod: KubeObject): boolean => this.#isMember(pod) && !this.#isSynced(pod);
    // Only the newest matching override applies to a Pod, so the two must not match the same Pods.
    this.#ruleRemovers = [
      world.overridePodBehavior((pod) => isUnsynced(pod) && !cannotStart(pod), { neverReady: true }),
      world.overridePodBehavior(cannotStart, { imageMissing: true, neverReady: true }),
    ];
    for (const remove of previous) remove();
  }

  #isMember({ metadata: { name } }: KubeObject): boolean {
    return name.slice(0, -2) === this.#statefulSet;
  }

  #isSynced({ metadata: { uid } }: KubeObject): boolean {
    return this.#synced.some(({ metadata }) => metadata.uid === uid);
  }
}

function isRunning({ metadata, status }: KubeObject): boolean {
  const { containerStatuses = [] } = (status ?? {}) as { containerStatuses?: { state?: { running?: object } }[] };
  return (
    metadata.deletionTimestamp === undefined && containerStatuses.some(({ state }) => state?.running !== undefined)
  );
}
