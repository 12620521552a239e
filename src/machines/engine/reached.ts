/** Ports of the Pods of a resource, by who has business there. Among themselves they have any. */
export interface IngressRules {
  readonly publicPorts?: readonly number[];
  /** For Pods of the kinds that use this one. */
  readonly dependents?: readonly number[];
  /** For Pods of kinds that do not, and learn of it from one that does. */
  readonly otherKinds?: Readonly<Record<string, readonly number[]>>;
  /** For what runs on the network of nodes. */
  readonly nodes?: readonly number[];
}

/** With the kinds that use it. */
export interface ResolvedIngressRules extends IngressRules {
  readonly dependentKinds: readonly string[];
}

/** Where an API answers by TLS, as TripleO has it: 13000 for the 5000 of Keystone. Both ports are open while clients move. */
export function tlsPort(port: number): number {
  return 13_000 + (port % 1000);
}
