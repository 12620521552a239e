/** What each kind that may be a cluster says to be one of so many members. */
export const clusteredSpecByKind: Readonly<Record<string, (members: number) => object>> = {
  MariaDB: (replicas) => ({ galeraEnabled: true, replicas }),
  RabbitMQ: (replicas) => ({ clusterEnabled: true, replicas }),
  OVNNetwork: (count) => ({
    enableRaftClustering: true,
    northboundDBReplicas: count,
    southboundDBReplicas: count,
  }),
};
