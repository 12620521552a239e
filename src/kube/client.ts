import type { KubeObject, ObjectRef, ResourceType } from './object.ts';

/**
 * The operator's only interface to the Kubernetes API. It is implemented by the HTTP client in `src/runtime` and by the
 * in-process API server in `src/tools/sandbox`. Methods fail only with `ApiError`. Returned objects may be shared, so copy an
 * object before modifying it.
 */
export interface KubeClient {
  get<T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef, options?: GetOptions): Promise<T>;
  /** Lists one page of objects. To get the next page, pass the result's `metadata.continue` token in the options. */
  list<T extends KubeObject>(type: ResourceType<T>, options?: ListOptions): Promise<KubeList<T>>;
  /**
   * Yields the events after `resourceVersion` in order. The iteration ends when the server closes the stream or the
   * signal aborts, and throws on any failure. After an `Expired` error the caller must list again.
   */
  watch<T extends KubeObject>(type: ResourceType<T>, options: WatchOptions): AsyncIterable<WatchEvent<T>>;
  /** Creates an object. Fails with `AlreadyExists` if the name is in use. */
  create<T extends KubeObject>(type: ResourceType<T>, object: KubeObject, options?: WriteOptions): Promise<T>;
  /**
   * Performs a server-side apply, which creates the object if necessary. The caller then owns exactly the fields
   * that `object` sets.
   *
   * `metadata.resourceVersion` and `metadata.uid` are preconditions. The call fails with `Conflict` if an existing
   * object has a different resourceVersion. No object has `resourceVersion: '1'`, so that value means "create only". If
   * a UID is given, a missing object or a different UID also causes a `Conflict`. Verified against kube-apiserver 1.36.
   */
  apply<T extends KubeObject>(type: ResourceType<T>, object: KubeObject, options?: ApplyOptions): Promise<T>;
  /** Replaces an object (PUT). Fails with `Conflict` unless `metadata.resourceVersion` is current. */
  replace<T extends KubeObject>(type: ResourceType<T>, object: KubeObject, options?: WriteOptions): Promise<T>;
  /** JSON merge patch (RFC 7386). Put `metadata.resourceVersion` in the patch to make it conditional. */
  mergePatch<T extends KubeObject>(
    type: ResourceType<T>,
    ref: ObjectRef,
    patch: object,
    options?: WriteOptions,
  ): Promise<T>;
  /**
   * Resolves when the server has accepted the deletion. Finalizers may keep the object for longer. Fails with
   * `NotFound` if the object does not exist.
   */
  delete(type: ResourceType, ref: ObjectRef, options?: DeleteOptions): Promise<void>;
}

/** Options that every `KubeClient` method accepts. */
export interface CallOptions {
  signal?: AbortSignal;
}

export interface GetOptions extends CallOptions {
  /** If true, the object is read from the API server's watch cache and may be slightly stale. */
  allowStale?: boolean;
  /** If true, the API server may omit every field except `metadata`. */
  metadataOnly?: boolean;
}

export interface ListOptions extends CallOptions {
  namespace?: string;
  labelSelector?: string;
  fieldSelector?: string;
  limit?: number;
  continue?: string;
  /** Set this if the caller starts a watch after the list. The watch can then reuse the list request's connection. */
  isFollowedByWatch?: boolean;
  /**
   * Transforms each item while the response is parsed. This keeps only one full item in memory at a time. Return
   * undefined to drop the item.
   */
  transformItem?: (item: KubeObject) => KubeObject | undefined;
}

export interface WatchOptions extends CallOptions {
  namespace?: string;
  labelSelector?: string;
  fieldSelector?: string;
  /**
   * The watch delivers the events after this resourceVersion. Take it from a list, a bookmark or the last event
   * received.
   */
  resourceVersion: string;
  /** The server closes the stream after this many seconds. */
  timeoutSeconds?: number;
}

export interface WriteOptions extends CallOptions {
  /** Set to `status` to write only the object's status. All other fields are then ignored. */
  subresource?: 'status';
  dryRun?: boolean;
}

export interface ApplyOptions extends WriteOptions {
  /** Defaults to the field manager of the client. */
  fieldManager?: string;
  /** If false, a change to a field of another manager fails with `Conflict`. Defaults to true. */
  force?: boolean;
}

export interface DeleteOptions extends CallOptions {
  gracePeriodSeconds?: number;
  propagationPolicy?: 'Foreground' | 'Background' | 'Orphan';
  preconditions?: { uid?: string; resourceVersion?: string };
}

export interface KubeList<T extends KubeObject = KubeObject> {
  metadata: { resourceVersion: string; continue?: string; remainingItemCount?: number };
  items: T[];
  /** The size of the response in bytes, if known. */
  bytes?: number;
}

export type WatchEvent<T extends KubeObject = KubeObject> =
  | { type: 'ADDED' | 'MODIFIED' | 'DELETED'; object: T }
  /** A bookmark event confirms that all events up to `resourceVersion` have been delivered. */
  | { type: 'BOOKMARK'; resourceVersion: string };
