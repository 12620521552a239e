import {
  previousLogsCommand,
  describeObjectCommand,
  editSpecCommand,
  logsCommand,
  type RunbookEntry,
} from './runbook-entry.ts';

const imagePullFailure: RunbookEntry = {
  description:
    'The node cannot pull the container image. Check that the image name and the image pull Secret are correct, and that the node can reach the registry.',
  commands: [describeObjectCommand],
};
const outOfMemory: RunbookEntry = {
  description:
    'The container was killed because it ran out of memory. Raise its memory limit in the `resources` field of the custom resource.',
  commands: [describeObjectCommand, editSpecCommand],
};

/** Runbook entries for the failures of a single Pod or container, by condition reason. */
export const podRunbook: Readonly<Record<string, RunbookEntry>> = {
  CrashLoopBackOff: {
    description:
      'The container keeps crashing. Check the logs of its previous run. Kubernetes waits up to five minutes before each restart.',
    commands: [previousLogsCommand, describeObjectCommand],
  },
  Degraded: {
    description:
      'A Pod is not ready. This is expected shortly after the Pod starts. If it stays unready, check its logs and Events.',
    commands: [logsCommand, describeObjectCommand],
  },
  Error: {
    description:
      'The container exited with an error. Check its log, and start with the first error. If the container has restarted since, read the log of its previous run.',
    commands: [logsCommand, previousLogsCommand, describeObjectCommand],
  },
  NodeRestarted: {
    description:
      'The node or its container runtime has restarted, which stopped all of its containers. Kubernetes starts them again, and the operator runs an interrupted Job again. If you did not plan the restart, check the system log of the node.',
    commands: ['kubectl get nodes', describeObjectCommand],
  },
  NodeUnreachable: {
    description:
      'The kubelet of the node has stopped reporting. Check the power and the network of the node. Kubernetes evicts its Pods after five minutes, but replaces a Pod of a StatefulSet only when the node returns or is deleted. If the node is permanently lost, delete the Node object. Do not delete a Node that may still be running, because two Pods could then write to the same volume.',
    commands: ['kubectl get nodes', describeObjectCommand],
  },
  OOMKilled: outOfMemory,
  PullingImage: {
    description:
      'A node is downloading a container image, which can take a long time on a slow connection. If the download makes no progress, check the disk space of the node and its connection to the registry.',
    commands: [describeObjectCommand],
  },
  ErrImagePull: imagePullFailure,
  ImagePullBackOff: imagePullFailure,
  InvalidImageName: {
    requiresUserAction: true,
    description: 'The container image name is not valid. Correct the `image` field of the custom resource.',
    commands: [editSpecCommand],
  },
  CreateContainerConfigError: {
    description:
      'A Secret or ConfigMap that the Pod uses does not exist or lacks a key. The Events of the Pod name the object.',
    commands: [describeObjectCommand],
  },
  CreateContainerError: {
    description: 'The node cannot create the container. Check the Events of the Pod for the cause.',
    commands: [describeObjectCommand],
  },
  RunContainerError: {
    description: 'The node cannot start the container. Check the Events of the Pod for the cause.',
    commands: [describeObjectCommand],
  },
  Evicted: {
    description:
      'The Pod was evicted because its node ran out of memory or disk space. Free up resources on the node, or raise the resource requests of the Pod to match its usage.',
    commands: [describeObjectCommand, 'kubectl describe nodes'],
  },
  ChangeHeld: {
    requiresUserAction: true,
    description:
      'The operator has not applied a change, because it would cause a lasting loss, or because the new Pods could not be created, could not be scheduled or could not use their image. Correct or revert the field that the message names, change the policy or quota, or add the missing nodes. If the message names a lasting loss that you intend, set the annotation that the message shows.',
    commands: [editSpecCommand],
    docsPage: 'concepts/held-changes.md',
  },
  WaitingForNode: {
    requiresUserAction: true,
    description:
      'An update must stop a Pod before it replaces it, but the new Pod could run only on a node that is cordoned, tainted or not ready. The old Pod keeps running. Uncordon or repair the node that the message names, remove or tolerate its taint, or add another suitable node. The update then continues.',
    commands: ['kubectl get nodes'],
    docsPage: 'concepts/held-changes.md',
  },
  Unschedulable: {
    description:
      'The Pod cannot be scheduled, because each node is cordoned, lacks free resources or does not match its scheduling constraints. Uncordon or add a node, lower the resource requests, or relax the constraints.',
    commands: [describeObjectCommand, 'kubectl describe nodes'],
  },
  PodStuckTerminating: {
    requiresUserAction: true,
    description:
      'The Pod cannot finish terminating, usually because its node is unreachable. If the node is permanently lost, delete the Node object so that the Pod starts on another node. Do not delete a Node that may still be running, because two Pods could then write to the same volume.',
    commands: ['kubectl get nodes', describeObjectCommand],
  },
};
