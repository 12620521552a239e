import { podRunbook } from './pod-runbook.ts';
import {
  describeObjectCommand,
  editSpecCommand,
  describeResourceCommand,
  listCertificatesCommand,
  logsCommand,
  type Runbook,
  type RunbookEntry,
} from './runbook-entry.ts';

const certificateRenewal: RunbookEntry = {
  requiresUserAction: true,
  description:
    'A certificate has expired or its renewal is overdue. If the condition message names a Pod, the operator has not been able to replace that Pod. Resume or repair the custom resource that owns the Pod. If the message names no Pod, check the certificate issuer, and replace its CA if the CA has expired.',
  commands: [listCertificatesCommand, editSpecCommand],
  docsPage: 'secure/tls.md',
};
const apiServerError: RunbookEntry = {
  description:
    'A request to the Kubernetes API server failed. The operator retries automatically. If the error persists, check the health of the API server.',
  commands: ["kubectl get --raw '/readyz?verbose'"],
};
const apiServerRejection: RunbookEntry = {
  description:
    'The Kubernetes API server rejected an object. The condition message quotes the error. The usual cause is an invalid value in the spec or an admission policy.',
  commands: [describeResourceCommand, editSpecCommand],
};

/** Returns the advice for the condition reasons that any kind can report. `group` is the operator's API group. */
export const commonRunbook = (group: string): Runbook => ({
  // Problems with Pods
  ...podRunbook,
  StartDeadlineExceeded: {
    description:
      'A run-once operation, such as a backup, did not start in time. It has changed nothing, and it never runs. Fix the cause that the message quotes, and create the custom resource again.',
    commands: [describeResourceCommand],
  },
  BackoffLimitExceeded: {
    description:
      'A Job of a run-once operation failed in every attempt, so the operation has ended. Fix the cause that the message quotes, and create the custom resource again.',
    commands: [describeResourceCommand],
  },
  Duplicate: {
    description:
      'A run-once operation is a copy or a repetition of an earlier one, so it changed nothing. Delete it, and remove it from your Git repository. To run the operation again, create a custom resource with a new name.',
    commands: [describeResourceCommand],
  },
  RolloutBlocked: {
    description:
      'A requested credential rotation is waiting for a custom resource that is not Ready. The rotation starts automatically when all custom resources that use the credential are Ready.',
    commands: [describeResourceCommand],
  },
  NodeLostDuringRollout: {
    requiresUserAction: true,
    description:
      'A node became unreachable after the rollout of a DaemonSet had reached it, so the operator has stopped the rollout. If the change disconnected the node, revert the change first, and then repair the node through its console. Otherwise, bring the node back online or delete its Node object. To continue without the node, delete the Pod that the message names with `kubectl delete pod --force`.',
    commands: ['kubectl get nodes', editSpecCommand],
    docsPage: 'configure/nodes.md',
  },
  TooManyUnreachableNodes: {
    requiresUserAction: true,
    description:
      'More than half of the nodes of a DaemonSet are unreachable, so the operator has stopped its rollout. First check whether the updated Pods broke the network connection of these nodes. Then bring the nodes back online, or delete their Node objects. To continue without these nodes, raise `nodeRollout.maxUnavailable` in the custom resource above the number of unreachable nodes.',
    commands: ['kubectl get nodes', editSpecCommand],
    docsPage: 'operate/node-maintenance.md',
  },
  MemberMissing: {
    requiresUserAction: true,
    description:
      'A member of a database or message broker cluster is unreachable. Bring its node back online. If the node is permanently lost, first make sure that it is powered off, because an unreachable member may still accept writes. Next, delete the Node object. Then delete the PersistentVolumeClaim and the Pod of the member. Any data that only this member held is lost.',
    commands: ['kubectl get nodes', describeObjectCommand],
    docsPage: 'troubleshooting/clusters.md',
  },
  FailedCreate: {
    requiresUserAction: true,
    description:
      'Kubernetes rejected the creation of a Pod. Change the resource quota, admission policy or webhook that the condition message names.',
    commands: [describeObjectCommand, 'kubectl -n $NS get resourcequota,limitrange'],
  },
  WaitDeadlineExceeded: {
    description:
      'Neither the custom resource nor the object that it waits for has made progress. Repair the object that the message names last. The operator keeps waiting, and continues automatically.',
    commands: [describeObjectCommand],
    docsPage: 'concepts/waiting.md',
  },
  WaitCycle: {
    description:
      'The custom resources in the message wait for each other. Revert the last change of one of them, or delete the backup or restore that the message names. Report the cycle as a bug.',
    commands: [describeObjectCommand],
    docsPage: 'concepts/waiting.md',
  },
  ProgressDeadlineExceeded: {
    description: 'The new Pods did not become ready before the rollout deadline. Check the Events for the cause.',
    commands: [describeObjectCommand],
  },

  // Problems with access from outside the cluster
  CRDNotInstalled: {
    requiresUserAction: true,
    description:
      'The spec requires a CRD that is not installed. Install the component that provides it, such as Gateway API or cert-manager, or disable the feature in the spec. The operator checks for the CRD every 30 seconds.',
    commands: ['kubectl api-resources', editSpecCommand],
    docsPage: 'configure/expose-apis.md',
  },
  RouteNotAccepted: {
    description:
      'The Gateway has not accepted the HTTPRoute, so the public endpoint is unreachable. Check that the Gateway exists and has a running controller. The Gateway also needs a listener that matches the hostnames and allows routes from this namespace.',
    commands: [describeObjectCommand, 'kubectl get gateways -A', editSpecCommand],
    docsPage: 'configure/expose-apis.md',
  },
  AddressPending: {
    description:
      'The Service or Ingress has no external address. A Service needs a load balancer implementation, such as MetalLB. An Ingress needs a controller for its class.',
    commands: [describeObjectCommand, editSpecCommand],
    docsPage: 'configure/expose-apis.md',
  },
  IngressCertificateMissing: {
    description:
      'The TLS Secret of the Ingress does not exist. Create it, or check why cert-manager has not issued it.',
    commands: [describeObjectCommand, editSpecCommand],
    docsPage: 'configure/expose-apis.md',
  },
  IPFamilyMismatch: {
    requiresUserAction: true,
    description:
      'A Service uses IPv6, but the operator has not detected that, for example because it runs outside the cluster. Start the operator with `--ip-family=IPv6`.',
    commands: [describeObjectCommand, 'kubectl get servicecidrs'],
  },

  // Problems with certificates
  CertificatePending: {
    description:
      'The issuer has not signed the certificate yet. If this persists, check that the issuer exists and is Ready, and that the CertificateRequest is approved.',
    commands: [describeObjectCommand, listCertificatesCommand],
    docsPage: 'secure/tls.md',
  },
  CertificateInvalid: {
    requiresUserAction: true,
    description:
      'Clients would reject a new TLS certificate, so the operator has not deployed it. Fix the problem that the condition message describes, or configure a different certificate issuer in the spec.',
    commands: [describeObjectCommand, editSpecCommand],
    docsPage: 'secure/tls.md',
  },
  CertificateExpired: certificateRenewal,
  RenewalOverdue: certificateRenewal,

  // Problems with workflows
  WorkflowFault: {
    description:
      'A workflow, such as an upgrade, is in a state that reports a fault. The condition message names the workflow and describes the problem. The field `status.workflows` lists all active workflows.',
    commands: [describeResourceCommand],
    docsPage: 'concepts/state-machines.md',
  },

  // Problems with Jobs
  JobFailed: {
    description:
      'A Job failed. The operator retries it with increasing delays. Check the logs of the Job and fix the cause.',
    commands: [logsCommand],
  },
  JobRetrying: {
    description:
      'A Job has failed at least three times, and the operator is running it again. If you have fixed the cause, wait for the Job to finish. Otherwise, check its logs.',
    commands: [logsCommand],
  },
  JobDeadlineExceeded: {
    description: 'A Job exceeded its deadline, and the operator will retry it. Check its logs to see where it stopped.',
    commands: [logsCommand],
  },
  JobSlow: {
    requiresUserAction: true,
    description:
      'A Job has been running for more than 10 minutes. It may be waiting for a lock or an unresponsive server. Check the log of the Job. Database migration Jobs have no deadline, so the operator does not stop them.',
    commands: [logsCommand, describeObjectCommand],
  },
  Stopped: {
    description: 'The spec requests no replicas, so the service is unavailable. To start it, increase `replicas`.',
    commands: [editSpecCommand],
  },
  JobSuspended: {
    requiresUserAction: true,
    description: 'A user or a queueing controller suspended the Job. Resume the Job.',
    commands: [`kubectl -n $NS patch $OBJECT --type merge -p '{"spec":{"suspend":false}}'`],
  },

  // Problems with the spec or with the objects that it refers to
  InvalidSpec: {
    requiresUserAction: true,
    description:
      'The spec is invalid. Correct the field that the condition message names. Until then, the operator keeps reconciling the last accepted spec, if there is one.',
    commands: [editSpecCommand],
  },
  IncompatibleState: {
    requiresUserAction: true,
    description:
      'The namespace contains a custom resource or retained data of an incompatible operator version. The operator leaves these objects unchanged, and their Pods keep running. Do not edit or delete such a custom resource until you have installed its operator version and CRDs again.',
    commands: ['kubectl get events -n $NS --field-selector reason=IncompatibleState'],
    docsPage: 'installation/upgrade-operator.md',
  },
  ImageNotAllowed: {
    requiresUserAction: true,
    description:
      "The image is not in the operator's list of allowed images. Use an allowed image, or ask the operator's administrator to add this image to `--allowed-images`. If the message reports a missing pin, add that pin instead.",
    commands: [editSpecCommand],
    docsPage: 'secure/restrict-images.md',
  },
  ClusteringRequired: {
    requiresUserAction: true,
    description:
      'Clustering is disabled in the spec, but the existing data comes from a cluster and works only with clustering. Enable clustering again with the spec field that the condition message names.',
    commands: [editSpecCommand],
    docsPage: 'configure/high-availability.md',
  },
  DataExists: {
    requiresUserAction: true,
    description:
      'A field that protects data was corrected, but the component may have started before the operator could apply the correction. The operator changes nothing. Restore the value that the condition message names.',
    commands: [editSpecCommand],
    docsPage: 'troubleshooting/first-deployment.md',
  },
  DependencyNotReady: {
    description:
      'A dependency of this custom resource does not exist or is not Ready. Create or repair the dependency, or change the reference in the spec.',
    commands: [describeObjectCommand, editSpecCommand],
  },
  Paused: {
    requiresUserAction: true,
    description:
      'Reconciliation of the custom resource is paused. The operator makes no changes to it until you resume it.',
    commands: [`kubectl -n $NS annotate $RESOURCE ${group}/paused-`],
  },
  SecretNotFound: {
    requiresUserAction: true,
    description:
      'A Secret that the spec refers to does not exist. Create it with the key that the condition message names.',
    commands: ['kubectl -n $NS get secrets'],
  },
  SecretKeyNotFound: {
    requiresUserAction: true,
    description: 'A Secret lacks a required key. Add the key that the condition message names.',
    commands: [describeObjectCommand],
  },
  SecretInvalid: {
    requiresUserAction: true,
    description:
      'A Secret contains an invalid value. If the value is a password, store it as one line without a trailing newline, for example with `printf` instead of `echo`. If it is a CA certificate or private key, fix the problem that the condition message reports.',
    commands: [describeObjectCommand],
  },
  SecretLost: {
    description:
      'A generated Secret was deleted, and the operator cannot safely regenerate it. Restore the Secret from a backup.',
    commands: ['kubectl -n $NS get secrets'],
  },
  KeyReplaced: {
    requiresUserAction: true,
    description:
      'An encryption key in a Secret was overwritten, and the new key cannot decrypt the existing data. The operator blocks rollouts so that the running Pods keep the original key. Restore the original key from a backup. You can also copy it from the `-config` Secret that holds the configuration of the service.',
    commands: [describeObjectCommand],
  },
  KeyMissing: {
    requiresUserAction: true,
    description:
      'An entry is missing from a Secret that the operator generated. Restore the entry from a backup. If you delete the Secret instead, you permanently lose the data that its values encrypted. The operator regenerates a deleted Secret only if no existing data depends on it.',
    commands: [describeObjectCommand],
  },
  StorageClassNotFound: {
    requiresUserAction: true,
    description:
      'The StorageClass does not exist. Create it, or name an existing StorageClass in the spec of the custom resource.',
    commands: ['kubectl get storageclass', editSpecCommand],
  },

  // Problems with volumes and stored data
  VolumePending: {
    description: 'The PersistentVolumeClaim is not bound to a volume yet. Check its Events for the cause.',
    commands: [describeObjectCommand],
  },
  VolumeNotShared: {
    requiresUserAction: true,
    description:
      'The spec requires the access mode ReadWriteMany, but a PersistentVolumeClaim without it already exists. Kubernetes cannot change an access mode. Copy the data to a ReadWriteMany PVC of the same name, or recreate the resource without accessMode.',
    commands: [describeObjectCommand],
  },
  VolumeLost: {
    description:
      'The volume that held the data no longer exists. Recover the volume, or restore the data from a backup. If you replace it with an empty volume, the data is lost.',
    commands: ['kubectl -n $NS get pvc', 'kubectl get pv'],
  },
  VolumeTerminating: {
    requiresUserAction: true,
    description:
      'The PersistentVolumeClaim is being deleted, and its data will be lost when the Pod that uses it stops. The deletion cannot be canceled. Back up the data now.',
    commands: [describeObjectCommand],
  },
  VolumeResizeFailed: {
    requiresUserAction: true,
    description:
      'The storage provider could not expand the volume. Check the Events of the PersistentVolumeClaim, or cancel the expansion by restoring the previous storage size in the spec of the custom resource.',
    commands: [describeObjectCommand, editSpecCommand],
  },

  // Problems with nodes
  PrivilegedDisabled: {
    description:
      'Some components require privileged Pods, which this operator installation does not allow. To allow them, start the operator with the `--allow-privileged` flag.',
    commands: [describeResourceCommand],
  },
  NamespaceNotPrivileged: {
    description:
      'Some components require privileged Pods, which the namespace does not allow. To allow them, label the namespace with the Pod Security level `privileged`.',
    commands: ['kubectl label namespace $NS pod-security.kubernetes.io/enforce=privileged'],
  },

  NamespaceUnknown: {
    description:
      'The operator lacks RBAC permission to read the Namespace object, so it cannot check whether privileged Pods are allowed there. Grant the permission.',
    commands: ['kubectl apply -f config/namespaced/reader.yaml'],
    docsPage: 'installation/namespace-scoped.md',
  },

  // Conflicts with other Kubernetes API clients
  NameConflict: {
    requiresUserAction: true,
    description:
      'An object with the same name exists and does not belong to this custom resource. The condition message explains how to adopt the object. Otherwise, delete the object or rename the custom resource.',
    commands: [describeObjectCommand],
  },
  Overridden: {
    requiresUserAction: true,
    description:
      'Another controller or an admission policy keeps reverting a field that the operator sets. The condition message names the field. Configure that controller or policy to ignore the field. Alternatively, set the enforced value in the spec of the custom resource.',
    commands: ['kubectl -n $NS get $OBJECT -o yaml --show-managed-fields'],
    docsPage: 'installation/air-gapped.md',
  },
  TooLarge: {
    requiresUserAction: true,
    description:
      'A Kubernetes object that the operator manages has grown too large for the operator to read. Edit the object and remove the data that another user or tool added.',
    commands: ['kubectl -n $NS edit $OBJECT'],
  },
  StillReferenced: {
    description:
      'Another custom resource refers to this one and blocks its deletion. To finish the deletion, delete the other custom resource or change its reference. If you deleted this custom resource by mistake, run `kubectl delete` again with `--cascade=orphan`. This removes the custom resource but keeps its workloads and data. Then reapply the manifest to recreate the custom resource.',
    commands: ['kubectl -n $NS get $OBJECT'],
    docsPage: 'concepts/deletion.md',
  },

  // Errors from the Kubernetes API server
  Forbidden: {
    description:
      "The Kubernetes API server denied a request, because the operator lacks an RBAC permission or a policy forbids the request. Reapply the operator's manifests, or change the policy.",
    commands: [describeResourceCommand],
  },
  Unauthorized: {
    description:
      "The Kubernetes API server rejected the operator's credentials. Its ServiceAccount may have been deleted. Reapply the operator's manifests.",
    commands: ['kubectl -n $OPERATOR get deployment,pods,serviceaccount'],
  },
  Rejected: apiServerRejection,
  Invalid: apiServerRejection,
  BadRequest: apiServerRejection,
  Unsupported: apiServerRejection,
  ServerError: apiServerError,
  Timeout: apiServerError,
  Network: apiServerError,
  TooManyRequests: apiServerError,
});
