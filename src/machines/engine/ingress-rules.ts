/**
 * The Pod ports of a custom resource that accept connections, grouped by the clients that may connect. The resource's
 * own Pods can reach each other on any port.
 */
export interface IngressRules {
  readonly publicPorts?: readonly number[];
  /** The ports that are open to the Pods of kinds that depend on this one. */
  readonly dependents?: readonly number[];
  /**
   * The ports that are open to kinds that do not depend on this kind directly, by kind name. For example, Nova connects
   * to the OVN southbound database.
   */
  readonly otherKinds?: Readonly<Record<string, readonly number[]>>;
  /** The ports that are open to Pods that use the host network. */
  readonly nodes?: readonly number[];
}

/** Ingress rules together with the names of the kinds that depend on this kind. */
export interface ResolvedIngressRules extends IngressRules {
  readonly dependentKinds: readonly string[];
}

/**
 * Returns the TLS port that corresponds to a plaintext API port, using TripleO's convention: Keystone's 5000 becomes
 * 13000. Both ports are open while clients switch over.
 */
export function tlsPort(port: number): number {
  return 13_000 + (port % 1000);
}
