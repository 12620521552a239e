/** Spec builders for the kinds that support clustering. Each function takes the number of cluster members. */
export const clusteredSpecByKind: Readonly<Record<string, (members: number) => object>> = {
  MariaDB: (replicas) => ({ galeraEnabled: true, replicas }),
  RabbitMQ: (replicas) => ({ clusterEnabled: true, replicas }),
  OVNNetwork: (count) => ({
    enableRaftClustering: true,
    northboundDBReplicas: count,
    southboundDBReplicas: count,
  }),
};
