import { before, describe, edit, logs, type Remedy } from './remedy.ts';

const image: Remedy = {
  about:
    'The node cannot pull the container image. Check the image name, the image pull Secret, and that the registry is reachable.',
  commands: [describe],
};
const memory: Remedy = {
  about:
    'The container was killed because it ran out of memory. Raise its memory limit in the `resources` field of the spec.',
  commands: [describe, edit],
};

/** Remedies for the failures of a single Pod or container, by condition reason. */
export const podRemedies: Readonly<Record<string, Remedy>> = {
  CrashLoopBackOff: {
    about: 'The container keeps crashing. Check the logs of its previous run.',
    commands: [before, describe],
  },
  Degraded: {
    about:
      'A Pod is not ready. This is expected shortly after the Pod starts. If it stays unready, check its logs and Events.',
    commands: [logs, describe],
  },
  Error: { about: 'The container exited with an error. Check its logs.', commands: [logs, describe] },
  OOMKilled: memory,
  ErrImagePull: image,
  ImagePullBackOff: image,
  InvalidImageName: {
    isForPeople: true,
    about: 'The container image name is not valid. Correct the image in the spec.',
    commands: [edit],
  },
  CreateContainerConfigError: {
    about:
      'A Secret or ConfigMap that the Pod uses does not exist or lacks a key. The Events of the Pod name the object.',
    commands: [describe],
  },
  CreateContainerError: {
    about: 'The node cannot create the container. Check the Events of the Pod for the cause.',
    commands: [describe],
  },
  RunContainerError: {
    about: 'The node cannot start the container. Check the Events of the Pod for the cause.',
    commands: [describe],
  },
  Evicted: {
    about:
      'The Pod was evicted because its node ran out of memory or disk space. Free up resources on the node, or raise the resource requests of the Pod to match its usage.',
    commands: [describe, 'kubectl describe nodes'],
  },
  Unschedulable: {
    about:
      'The Pod cannot be scheduled, because no node has enough free resources or matches its scheduling constraints. Add a node, lower the resource requests, or relax the constraints.',
    commands: [describe, 'kubectl describe nodes'],
  },
  PodStuckTerminating: {
    isForPeople: true,
    about:
      'The Pod cannot finish terminating, usually because its node is unreachable. If the node is permanently lost, delete the Node object so that the Pod starts on another node. Do not delete a Node that may still be running, because two Pods could then write to the same volume.',
    commands: ['kubectl get nodes', describe],
  },
};
