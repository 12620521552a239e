/** For each kind that supports clustering, builds the spec of a cluster with the given number of members. */
export const clusteredSpecByKind: Readonly<Record<string, (members: number) => object>> = {
  MariaDB: (replicas) => ({ galeraEnabled: true, replicas }),
  RabbitMQ: (replicas) => ({ clusterEnabled: true, replicas }),
  OVNNetwork: (count) => ({
    enableRaftClustering: true,
    northboundDBReplicas: count,
    southboundDBReplicas: count,
  }),
};
