/**
 * The open Pod ports of a custom resource, grouped by allowed client. The resource's own Pods can reach each other on
 * any port.
 */
export interface IngressRules {
  readonly publicPorts?: readonly number[];
  /** The UDP ports that are open to all clients. All other lists contain TCP ports. */
  readonly publicUdpPorts?: readonly number[];
  /** The ports that the Pods of dependent kinds may connect to. */
  readonly dependents?: readonly number[];
  /** Maps other kinds to the ports that they may connect to without a direct dependency. */
  readonly otherKinds?: Readonly<Record<string, readonly number[]>>;
  /** The ports that are open to Pods that use the host network. */
  readonly nodes?: readonly number[];
  /** The ports that are open to the namespaces with the label `metrics: enabled`, where Prometheus runs. */
  readonly metrics?: readonly number[];
}

/** A kind's ingress rules, plus the names of its dependent kinds. */
export interface ResolvedIngressRules extends IngressRules {
  readonly dependentKinds: readonly string[];
}

/**
 * Returns the TLS port that corresponds to a plaintext API port. For example, 8443 becomes 13443.
 * Both ports are open while clients switch over.
 */
export function tlsPort(port: number): number {
  return 13_000 + (port % 1000);
}
