/** What to do about a reason. */
export interface Remedy {
  /** Only a person can mend it, whatever else the status says. */
  readonly isForPeople?: true;
  /** In one sentence. */
  readonly about: string;
  /**
   * `$NS`, `$OBJECT` (as `pod/keystone-api-0`), `$CONTAINER` (as `-c api`), `$RESOURCE` (as `keystone/keystone`) and
   * `$SPEC` (whose spec decides: the control plane that made it, if one did) and `$OPERATOR` (the namespace where that runs)
   * stand for what is concerned.
   */
  readonly commands: readonly string[];
  /** Where more is said of it, from the folder docs. */
  readonly more?: string;
}

const logs = 'kubectl -n $NS logs $OBJECT $CONTAINER --tail=50';
const before = 'kubectl -n $NS logs $OBJECT $CONTAINER --previous';
const describe = 'kubectl -n $NS describe $OBJECT';
const retry = 'kubectl openstack retry -n $NS $RESOURCE';
const edit = 'kubectl -n $NS edit $SPEC';
const explained = 'kubectl -n $NS describe $RESOURCE';
const issuers = 'kubectl -n $NS get certificates,certificaterequests,issuers,clusterissuers -o wide';

const renewal: Remedy = {
  isForPeople: true,
  about:
    'If the message names a Pod, resume or repair its resource so that the CA rollover can continue. Otherwise, check why the issuer does not renew the certificate, or store a new CA in its Secret.',
  commands: [issuers, edit],
  more: 'secure/tls.md',
};
const image: Remedy = {
  about: 'The image cannot be fetched: see to its name, the pull Secret, and whether the registry answers.',
  commands: [describe],
};
const memory: Remedy = {
  about: 'It needs more memory than it may have: give it more in `resources`.',
  commands: [describe, edit],
};
const server: Remedy = {
  about:
    'The API server does not answer as it should. It is asked again by itself; where that lasts, see to the API server.',
  commands: ["kubectl get --raw '/readyz?verbose'"],
};
const refused: Remedy = {
  about:
    'The API server refuses an object: mend what the sentence quotes, mostly a value in the spec or a policy of the cluster.',
  commands: [explained, edit],
};

/** By the reason of a condition; one for each that a person can do something about. */
export const remedies: Readonly<Record<string, Remedy>> = {
  // Pods
  CrashLoopBackOff: {
    about: 'Its program ends again and again: read what it said last.',
    commands: [before, describe],
  },
  Degraded: {
    about: 'Its Pod does not answer, or not yet, if it has only just begun: read what it says.',
    commands: [logs, describe],
  },
  Error: { about: 'Its program has ended with an error: read what it said.', commands: [logs, describe] },
  OOMKilled: memory,
  ErrImagePull: image,
  ImagePullBackOff: image,
  InvalidImageName: { isForPeople: true, about: 'No image can have this name: correct it.', commands: [edit] },
  CreateContainerConfigError: {
    about: 'A Secret or ConfigMap that the Pod reads is not there or lacks a key: the Events say which.',
    commands: [describe],
  },
  CreateContainerError: { about: 'The node cannot start the container: the Events say why.', commands: [describe] },
  RunContainerError: { about: 'The node cannot start the container: the Events say why.', commands: [describe] },
  Evicted: {
    about: 'Its node ran out of memory or disk: make room there, or let it ask for as much as it needs.',
    commands: [describe, 'kubectl describe nodes'],
  },
  Unschedulable: {
    about: 'No node has room for the Pod, or none fits: add one, or ask for less.',
    commands: [describe, 'kubectl describe nodes'],
  },
  PodStuckTerminating: {
    isForPeople: true,
    about:
      'Its node does not answer. Only where that is gone for good, delete the Node: the Pod starts elsewhere then. Where the node comes back, two would write to one volume.',
    commands: ['kubectl get nodes', describe],
  },
  NodePodStuckTerminating: {
    isForPeople: true,
    about:
      'A DaemonSet Pod does not terminate and blocks the rollout. Its replacement can start only on the same node. If the node is Ready, check the finalizers of the Pod and the kubelet log. If the node is permanently lost, evacuate its instances and delete the Node.',
    commands: ['kubectl get nodes', describe],
    more: 'configure/nodes.md#unreachable-nodes',
  },
  NodeUnreachable: {
    isForPeople: true,
    about:
      'A node is unreachable. Rollouts skip it, and it is updated when it returns. If it stays down, evacuate its instances. To remove it permanently, delete the Node.',
    commands: ['kubectl get nodes'],
    more: 'configure/nodes.md#unreachable-nodes',
  },
  NetworkLabelMissing: {
    isForPeople: true,
    about:
      'A compute node does not run the OVN agents, so its instances cannot get a port. Add the network label that the message names.',
    commands: ['kubectl get nodes -L openstack.k8s.io/compute,openstack.k8s.io/network'],
    more: 'configure/nodes.md',
  },
  RolloutBlocked: {
    about:
      'A requested rotation has not started, because some Pods could not receive the new credential. It starts automatically when the resources that use the credential are Ready. To start it regardless, repeat the rotate command with --force.',
    commands: ['kubectl openstack why -n $NS'],
    more: 'configure/nodes.md#rotate-credentials',
  },
  TooManyUnreachableNodes: {
    isForPeople: true,
    about:
      'More than half of the nodes are unreachable, so the rollout has stopped. Check whether the change caused this. Restore or delete the nodes, or raise nodeRollout.maxUnavailable above their number.',
    commands: ['kubectl get nodes', edit],
    more: 'configure/nodes.md#unreachable-nodes',
  },
  MemberMissing: {
    isForPeople: true,
    about:
      'Bring its node back. Only where that is gone for good, delete the Node, and claim and Pod of the member: what only it had is lost. One that is merely out of sight may still be written to.',
    commands: ['kubectl get nodes', describe],
    more: 'configure/high-availability.md#when-they-do-not-come-back',
  },
  FailedCreate: {
    isForPeople: true,
    about: 'The cluster lets no Pod in: change the quota, the policy or the webhook that is quoted.',
    commands: [describe, 'kubectl -n $NS get resourcequota,limitrange'],
  },
  ProgressDeadlineExceeded: { about: 'The new Pods do not come up: the Events say why.', commands: [describe] },

  // The way in
  CRDNotInstalled: {
    isForPeople: true,
    about:
      'The cluster has no such kind of object: install what brings it, such as Gateway API or cert-manager, or ask for what goes without. It is looked for twice a minute.',
    commands: ['kubectl api-resources', edit],
    more: 'configure/expose-apis.md',
  },
  RouteNotAccepted: {
    about:
      'Users are not let in by this route yet: the sentence says why. Its Gateway has to be there, with a controller, and a listener that allows routes of this namespace and has these hosts.',
    commands: [describe, 'kubectl get gateways -A', edit],
    more: 'configure/expose-apis.md',
  },
  AddressPending: {
    about:
      'The Service or Ingress has no external address. A Service needs a load balancer implementation, such as MetalLB. An Ingress needs a controller for its class.',
    commands: [describe, edit],
    more: 'configure/expose-apis.md',
  },
  BackendUnavailable: {
    about: 'The public endpoint cannot reach its API. This is expected while the API starts or changes its TLS mode.',
    commands: [describe],
    more: 'configure/expose-apis.md',
  },
  IngressCertificateMissing: {
    about: 'The TLS Secret of the Ingress does not exist. Create it, or check why cert-manager has not issued it.',
    commands: [describe, edit],
    more: 'configure/expose-apis.md',
  },
  PolicyNotAccepted: {
    about:
      'The gateway does not say that it calls the API by TLS. Where it knows no BackendTLSPolicy, write `backendTLS: false` beside its name.',
    commands: [describe, edit],
    more: 'secure/tls.md',
  },
  IPv6Unsupported: {
    isForPeople: true,
    about: 'The programs listen on IPv4 alone: it takes a cluster whose first range of Services is one of IPv4.',
    commands: [describe, 'kubectl get servicecidrs'],
  },

  // Certificates
  CertificatePending: {
    about: 'The issuer has not signed yet. Where that lasts: it has to be there and Ready, and the request approved.',
    commands: [describe, issuers],
    more: 'secure/tls.md',
  },
  CertificateInvalid: {
    isForPeople: true,
    about:
      'No client would take this certificate, so no Pod gets it: mend what the sentence says, or name another who signs.',
    commands: [describe, edit],
    more: 'secure/tls.md',
  },
  CertificateExpired: renewal,
  RenewalOverdue: renewal,

  // Jobs
  JobFailed: {
    about: 'A Job has failed and is tried again: read what it said, mend that, and do not wait.',
    commands: [logs, retry],
  },
  JobDeadlineExceeded: {
    about: 'A Job took too long and is tried again: read where it stood.',
    commands: [logs, retry],
  },
  JobSlow: {
    isForPeople: true,
    about:
      'A Job has been running for more than 10 minutes. It may be waiting for a lock or an unresponsive server. Check its log. The operator never stops a migration.',
    commands: [logs, describe],
  },
  JobSuspended: {
    isForPeople: true,
    about: 'Somebody, or a queue, holds the Job: let it run.',
    commands: [`kubectl -n $NS patch $OBJECT --type merge -p '{"spec":{"suspend":false}}'`],
  },

  // The spec, and what it names
  InvalidSpec: {
    isForPeople: true,
    about: 'Correct the spec as the sentence says; nothing is touched until then.',
    commands: [edit],
  },
  ImageNotAllowed: {
    isForPeople: true,
    about: 'Take an image that the operator was installed to run, or have whoever installed it allow this one.',
    commands: [edit],
    more: 'installation/air-gapped.md',
  },
  ClusteringRequired: {
    isForPeople: true,
    about: 'Its data is that of a cluster, which stays one: write so in the spec, as it was before.',
    commands: [edit],
    more: 'configure/high-availability.md',
  },
  IncompatibleRelease: {
    isForPeople: true,
    about:
      'The release is unknown, older than the data or too far ahead of it, or the previous upgrade has not completed. Set the release that the message names.',
    more: 'operate/upgrade.md',
    commands: [edit],
  },
  DependencyNotReady: {
    about: 'It uses a resource that is not there, or has no data yet: create that, or name one that there is.',
    commands: ['kubectl -n $NS get openstack', edit],
  },
  Paused: {
    isForPeople: true,
    about: 'Somebody has paused it, and nothing of it is changed until it is resumed.',
    commands: ['kubectl openstack resume -n $NS $RESOURCE'],
  },
  SecretNotFound: {
    isForPeople: true,
    about: 'Create the Secret that the spec names, with the key that the sentence names.',
    commands: ['kubectl -n $NS get secrets'],
  },
  SecretKeyNotFound: { isForPeople: true, about: 'Add the key to the Secret.', commands: [describe] },
  SecretInvalid: {
    isForPeople: true,
    about:
      'Store the value in the Secret as one line without a trailing newline. Use `printf`, not `echo`. If the message names a CA or an issuer, repair that instead.',
    commands: [describe],
  },
  SecretUnreadable: {
    about: 'The operator may not read the Secret, or has not yet: its log says which.',
    commands: ['kubectl -n $OPERATOR logs deployment/openstack-operator --tail=50'],
  },
  SecretLost: {
    about:
      'A Secret with a key or password for existing data was deleted. Restore it from a backup. Without a backup, create the Secret with the keys that the message lists, and adopt it. A password can have any value, because the operator sets it again. To generate a Keystone credential key, run `openssl rand -base64 32 | tr -- +/ -_`. Data that was encrypted with a lost Barbican key or Keystone credential key cannot be recovered.',
    commands: ['kubectl -n $NS get secrets', 'kubectl openstack adopt -n $NS $RESOURCE'],
  },
  KeyReplaced: {
    isForPeople: true,
    about:
      'Somebody has written another key over the one that data was encrypted with. The services go on with the former, and nothing is rolled out. Put it back, from a backup or from the configuration, which still has it.',
    commands: [describe],
  },
  KeyMissing: {
    isForPeople: true,
    about:
      'Put the key back into the Secret from a backup. Deleted, the Secret is made anew with other values: what only the old ones open is lost.',
    commands: [describe],
  },
  StorageClassNotFound: {
    isForPeople: true,
    about: 'Create the StorageClass, or name one that there is.',
    commands: ['kubectl get storageclass', edit],
  },

  // Data
  VolumePending: { about: 'No volume has been made for the claim yet: its Events say why.', commands: [describe] },
  VolumeLost: {
    about: 'The volume is gone. Bring it back, or restore a copy: with an empty one in its place the data is lost.',
    commands: ['kubectl -n $NS get pvc', 'kubectl get pv'],
  },
  VolumeTerminating: {
    isForPeople: true,
    about: 'Somebody deleted the claim: the data goes when its Pod ends. Make a copy now; this cannot be taken back.',
    commands: [describe],
  },
  VolumeResizeFailed: {
    isForPeople: true,
    about: 'The storage could not make the volume larger: see to it, or ask for the size that it has.',
    commands: [describe, edit],
  },
  DataReplaced: {
    isForPeople: true,
    about:
      'The volume is not the one with the data. Put the data back, then say so by the annotation `accept-data` that the sentence quotes. With `=empty` all begins anew, and what was there is given up.',
    commands: [explained],
    more: 'operate/backup.md',
  },
  VolumeReplaced: {
    isForPeople: true,
    about:
      'The volume is not the one with the data. Put the data back, then say so by the annotation `accept-data` that the sentence quotes. With `=empty` it goes on without.',
    commands: [explained],
  },

  // Nodes
  ComputeRemovalBlocked: {
    isForPeople: true,
    about:
      'A compute is gone and Nova keeps it: evacuate or delete the servers that it has, or end what still reports there.',
    commands: ['openstack server list --all-projects --host NODE', retry],
  },
  PrivilegedDisabled: {
    about:
      'Parts of it need root on nodes, and the operator may not start them: whoever installed it decides about `--allow-privileged`.',
    commands: [explained],
  },
  NamespaceNotPrivileged: {
    about: 'Parts of it need root on nodes: whoever owns the namespace allows that by a label, if he wants it.',
    commands: ['kubectl label namespace $NS pod-security.kubernetes.io/enforce=privileged'],
  },

  NamespaceUnknown: {
    about:
      'Whether parts of it may have root on nodes is said by its namespace, which the operator may not read: let it.',
    commands: ['kubectl apply -f config/namespaced/reader.yaml'],
    more: 'installation/namespace-scoped.md#what-it-goes-without',
  },

  // Objects that somebody else writes, too
  NameConflict: {
    isForPeople: true,
    about:
      'Something of somebody else has the name: see what it is, then have it taken over, or rename one of the two.',
    commands: ['kubectl openstack adopt -n $NS $RESOURCE'],
    more: 'concepts/deletion.md#adopting',
  },
  Overridden: {
    isForPeople: true,
    about:
      'Somebody or a policy changes it back each time: write the value that is quoted in the resource, or stop them.',
    commands: ['kubectl -n $NS get $OBJECT -o yaml --show-managed-fields'],
    more: 'installation/air-gapped.md#mirrors',
  },
  TooLarge: {
    isForPeople: true,
    about: 'Somebody wrote so much into the object that it is not read: take it out.',
    commands: ['kubectl -n $NS edit $OBJECT'],
  },
  StillReferenced: {
    about:
      'The resource is being deleted, but another resource refers to it. Delete the other resource or change its reference. A deletion cannot be canceled: to keep the resource and its data, delete it again with `--cascade=orphan` and then reapply it.',
    commands: ['kubectl -n $NS get $OBJECT'],
    more: 'concepts/deletion.md',
  },

  // The API server
  Forbidden: {
    about:
      "The operator lacks a right, or a policy refuses it: apply the operator's manifests again, or change the policy.",
    commands: [explained],
  },
  Unauthorized: {
    about: "The API server does not know the operator's account any more: apply its manifests again.",
    commands: ['kubectl -n $OPERATOR get deployment,pods,serviceaccount'],
  },
  Rejected: refused,
  Invalid: refused,
  BadRequest: refused,
  Unsupported: refused,
  ServerError: server,
  Timeout: server,
  Network: server,
  TooManyRequests: server,
};
