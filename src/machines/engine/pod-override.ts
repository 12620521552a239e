import type { Quantity } from '../../kube/quantity.ts';

/** Resource requests and limits, as specified in a custom resource. */
export type Resources = Readonly<
  Partial<Record<'requests' | 'limits', Readonly<Partial<Record<string, Quantity>>> | undefined>>
>;

/** A Secret or a ConfigMap whose keys become files. Exactly one field is set. */
export interface FileSource {
  readonly secretName?: string | undefined;
  readonly configMapName?: string | undefined;
}

/** The component of a Secret that holds the copy of a `FileSource`. */
export const fileCopyComponent = 'override-files';

/** The settings that a user applies to some Pods of a custom resource (ADR 8). */
export interface PodOverride {
  /** `COMPONENT` or `COMPONENT/CONTAINER`, where a component is the ID of a workload or Job. Defaults to all Pods. */
  readonly targets?: readonly string[] | undefined;
  readonly resources?: Resources | undefined;
  readonly nodeSelector?: Record<string, string> | undefined;
  readonly tolerations?: readonly object[] | undefined;
  readonly priorityClassName?: string | undefined;
  readonly topologyKey?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly files?: readonly FileSource[] | undefined;
}

/** The overrides of one custom resource. */
export interface PodOverrides {
  readonly entries: readonly PodOverride[];
  /** The name of the custom resource that keeps the copies of the files. */
  readonly owner: string;
  /** The IDs of the kind's workloads and Jobs. They tell the ID of an instance from that of another declaration. */
  readonly componentIds: readonly string[];
}
