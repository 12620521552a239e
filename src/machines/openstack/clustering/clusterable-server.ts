/** The parts that MariaDB, RabbitMQ and the OVN databases share. Each runs as a single server or as a cluster. */
import * as z from 'zod';
import { imagePinsField } from '../pods/image-tags.ts';
import type { CelValidationRule } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { podAntiAffinityFor, restrictedPodSpec, withAffinity } from '../../resources/pods/pod-spec.ts';
import type { ContainerMount, ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import { rejectStandaloneOnClusterData } from '../../resources/clustering/replicated-volumes.ts';
import type { QuorumCluster } from '../../resources/clustering/membership.ts';
import { statefulSetResource } from '../../resources/workloads/stateful-set.ts';
import type { StorageSpec } from '../../resources/data/volume.ts';
import { withCertificateReload, type CertificateReload } from '../tls/certificate-reload.ts';
import { transportSecretName } from '../tls/transport-certificate.ts';
import { imageField, releaseField, releaseMatchesImageRules, replicasField } from '../config/spec-fields.ts';
import { schedulingFields, serviceMetadataFields, protectStorage } from '../config/spec-fields.ts';
import { storageField } from '../../resources/data/volume.ts';
import { irreversibleFlag, type ProtectedField } from '../../engine/protected-field.ts';

/** The spec fields of a kind that runs one server, either standalone or as a cluster. */
export const clusterableServerFields = {
  replicas: replicasField(5),
  image: imageField,
  imagePins: imagePinsField,
  release: releaseField,
  ...schedulingFields,
  ...serviceMetadataFields,
  storage: storageField,
};

/** Returns the boolean spec field that enables clustering. `mode` completes the sentence "Whether to run …". */
export function clusteringField(mode: string) {
  const details =
    'A cluster of 3 replicas stays available if one replica fails. After a member has started, you cannot disable clustering.';
  return z.boolean().default(false).describe(`Whether to run ${mode}. ${details} Defaults to false.`);
}

/**
 * Returns the CEL rules for `clusterableServerFields` and the clustering flag. `flagField` is the flag's name.
 * `cluster` is a noun phrase for the messages, such as "a Galera cluster".
 */
export function clusterableServerRules(flagField: string, cluster: string): readonly CelValidationRule[] {
  return [
    ...releaseMatchesImageRules,
    {
      rule: `self.${flagField} || !has(self.replicas) || self.replicas <= 1`,
      message: `replicas must be 0 or 1 unless ${flagField} is true. To run ${cluster}, set ${flagField} to true`,
    },
    {
      rule: `!self.${flagField} || !has(self.replicas) || self.replicas in [0, 1, 3, 5]`,
      message: `replicas must be 0, 1, 3 or 5 when ${flagField} is true, because an even number of members does not improve fault tolerance`,
    },
  ];
}

/** Returns the protected fields of a server. The arguments are those of `clusterableServerRules`. */
export function protectServer(flagField: string, cluster: string): readonly ProtectedField[] {
  const message = `${flagField} must remain true, because ${cluster} cannot be converted to a standalone server. To run one member, set replicas to 1`;
  return [irreversibleFlag(flagField, message), ...protectStorage('storage')];
}

/** The container options of a server, except the image and the scheduling options, which `clusterableServer` adds. */
export type ServerContainer = Omit<ContainerOptions, 'image' | 'scheduling'> & CertificateReload;

interface ClusterableServerOptions<Spec, Flag> {
  readonly statefulSet: QuorumCluster<Spec>;
  /** The name of the boolean spec field that enables clustering. */
  readonly flagField: Flag;
  /**
   * The ID of the server's PVCs. The operator uses it as their key in the checkpoint, its persisted record of the
   * volumes in use.
   */
  readonly volumeId: string;
  readonly storage: (spec: Spec) => StorageSpec;
  /** The name of the headless Service that gives the Pods their DNS names. */
  readonly service: (scope: RenderContext<Spec>) => string;
  readonly image: (scope: RenderContext<Spec>) => string;
  /** A digest of the configuration. The Pods are replaced when it changes. */
  readonly config?: (scope: RenderContext<Spec>) => string;
  /** The container of a standalone server. */
  readonly container: (scope: RenderContext<Spec>) => ServerContainer;
  /** Derives the container of a cluster member from the standalone one. */
  readonly asMember: (standalone: ServerContainer, scope: RenderContext<Spec>) => ServerContainer;
}

/**
 * Declares the StatefulSet of a server that can be converted to a cluster. Also returns the options for its PVCs.
 * Cluster members are spread across nodes. The operator refuses to start a standalone server on a cluster's volumes.
 */
export function clusterableServer<
  Spec extends PodScheduling & Record<Flag, boolean> & { readonly spread?: 'Required' | 'Preferred' | undefined },
  Flag extends string,
>({ statefulSet, flagField, volumeId, container, asMember, ...options }: ClusterableServerOptions<Spec, Flag>) {
  const { id, suffix = id, replicas } = statefulSet;
  const statefulSetName = (scope: RenderContext<Spec>): string => managedResourceName(scope, suffix);
  const volumes = { id: volumeId, component: id, statefulSet, statefulSetName, replicas, storage: options.storage };
  const workload = statefulSetResource<Spec>({
    id,
    suffix,
    replicas,
    ...options,
    cluster: statefulSet,
    blockedBy: (scope) =>
      scope.cr.spec[flagField] ? undefined : rejectStandaloneOnClusterData(scope, volumes, `${flagField}: true`),
    pod: (scope) => {
      const { spec } = scope.cr;
      const server = spec[flagField] ? asMember(container(scope), scope) : container(scope);
      const pod = restrictedPodSpec(
        scope,
        withCertificateReload({ ...server, image: options.image(scope), scheduling: spec }),
      );
      return spec[flagField] ? withAffinity(pod, podAntiAffinityFor(scope, id, spec.spread)) : pod;
    },
  });
  return { workload, volumes };
}

/**
 * Returns the Secret mounts of a cluster member: the configured number of members at `<pathPrefix>-members`, and the
 * cluster's TLS certificate at `<pathPrefix>-transport`.
 */
export function clusterMemberMounts<Spec>(scope: RenderContext<Spec>, pathPrefix: string): readonly ContainerMount[] {
  return [
    { path: `${pathPrefix}-members`, secret: managedResourceName(scope, 'members') },
    { path: `${pathPrefix}-transport`, secret: transportSecretName(scope) },
  ];
}
