/**
 * The open Pod ports of a custom resource, grouped by the clients that may connect. Its own Pods can reach each other
 * on any port.
 */
export interface IngressRules {
  readonly publicPorts?: readonly number[];
  /** The ports that are open to the Pods of kinds that depend on this one. */
  readonly dependents?: readonly number[];
  /** The ports that are open to other kinds, by kind name. These kinds get the address from a direct dependent. */
  readonly otherKinds?: Readonly<Record<string, readonly number[]>>;
  /** The ports that are open to Pods that use the host network. */
  readonly nodes?: readonly number[];
}

/** Ingress rules together with the names of the kinds that depend on this kind. */
export interface ResolvedIngressRules extends IngressRules {
  readonly dependentKinds: readonly string[];
}

/**
 * Returns the TLS port for a plaintext API port, following TripleO: Keystone's 5000 becomes 13000. Both ports are open
 * while clients migrate.
 */
export function tlsPort(port: number): number {
  return 13_000 + (port % 1000);
}
