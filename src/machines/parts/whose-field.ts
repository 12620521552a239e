import type {
  V1Container,
  V1ContainerPort,
  V1DaemonSetSpec,
  V1DaemonSetUpdateStrategy,
  V1DeploymentSpec,
  V1DeploymentStrategy,
  V1EnvVar,
  V1EnvVarSource,
  V1Lifecycle,
  V1NetworkPolicySpec,
  V1PodDisruptionBudgetSpec,
  V1PodDNSConfig,
  V1PodSecurityContext,
  V1PodSpec,
  V1PodTemplateSpec,
  V1Probe,
  V1SecurityContext,
  V1ServicePort,
  V1ServiceSpec,
  V1StatefulSetSpec,
  V1StatefulSetUpdateStrategy,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import type { Whose } from '../../kube/additions.ts';

// Of every field of what we make: whose it is where we leave it out. Ours is what decides what an object does: which
// programs run, as whom, with what, and where a name leads. Others may say where Pods run, how much they get, and what
// is written on them. The compiler asks for each field that a new version of Kubernetes brings.

/** Anybody's. */
const theirs: Whose = {};
/** Nobody else's: what they put there goes. */
const ours: Whose = { isOurs: true };
/** Nor may anything be added inside. Use it only for values in which the API server sets no defaults. */
const whole: Whose = { isOurs: true, isWhole: true };

type Fields<T> = Readonly<Record<keyof T, Whose>>;

function usually(value: unknown): Whose {
  return { usually: value };
}

/** The server fills it in, so it is always there. */
function part<T>(fields: Fields<T>): Whose {
  return { fields };
}

/** Not there unless we want it: an object, or a list of such. */
function only<T>(fields: Fields<T>): Whose {
  return { isOurs: true, fields };
}

const securityContext = part<V1SecurityContext>({
  allowPrivilegeEscalation: ours,
  appArmorProfile: theirs,
  capabilities: { fields: { add: ours } },
  privileged: ours,
  procMount: usually('Default'),
  readOnlyRootFilesystem: theirs,
  runAsGroup: ours,
  runAsNonRoot: theirs,
  runAsUser: ours,
  seLinuxOptions: theirs,
  seccompProfile: usually({ type: 'RuntimeDefault' }),
  windowsOptions: theirs,
});

const probe = only<V1Probe>({
  exec: ours,
  failureThreshold: theirs,
  grpc: ours,
  httpGet: ours,
  initialDelaySeconds: theirs,
  periodSeconds: theirs,
  successThreshold: theirs,
  tcpSocket: ours,
  terminationGracePeriodSeconds: theirs,
  timeoutSeconds: theirs,
});

const containers = only<V1Container>({
  args: ours,
  command: ours,
  env: only<V1EnvVar>({
    name: ours,
    value: ours,
    valueFrom: only<V1EnvVarSource>({
      configMapKeyRef: ours,
      fieldRef: ours,
      fileKeyRef: ours,
      resourceFieldRef: ours,
      secretKeyRef: ours,
    }),
  }),
  envFrom: ours,
  image: ours,
  imagePullPolicy: theirs,
  lifecycle: only<V1Lifecycle>({ postStart: whole, preStop: whole, stopSignal: ours }),
  livenessProbe: probe,
  name: ours,
  ports: only<V1ContainerPort>({ containerPort: ours, hostIP: ours, hostPort: ours, name: theirs, protocol: theirs }),
  readinessProbe: probe,
  resizePolicy: theirs,
  resources: theirs,
  restartPolicy: ours,
  restartPolicyRules: ours,
  securityContext,
  startupProbe: probe,
  stdin: theirs,
  stdinOnce: theirs,
  terminationMessagePath: theirs,
  terminationMessagePolicy: theirs,
  tty: theirs,
  volumeDevices: ours,
  volumeMounts: only<V1VolumeMount>({
    mountPath: ours,
    mountPropagation: usually('None'),
    name: ours,
    readOnly: theirs,
    recursiveReadOnly: theirs,
    subPath: ours,
    subPathExpr: ours,
  }),
  workingDir: ours,
});

const volumes = only<V1Volume>({
  awsElasticBlockStore: ours,
  azureDisk: ours,
  azureFile: ours,
  cephfs: ours,
  cinder: ours,
  configMap: ours,
  csi: ours,
  downwardAPI: ours,
  emptyDir: ours,
  ephemeral: ours,
  fc: ours,
  flexVolume: ours,
  flocker: ours,
  gcePersistentDisk: ours,
  gitRepo: ours,
  glusterfs: ours,
  hostPath: ours,
  image: ours,
  iscsi: ours,
  name: ours,
  nfs: ours,
  persistentVolumeClaim: ours,
  photonPersistentDisk: ours,
  portworxVolume: ours,
  projected: ours,
  quobyte: ours,
  rbd: ours,
  scaleIO: ours,
  secret: ours,
  storageos: ours,
  vsphereVolume: ours,
});

const podSpec = part<V1PodSpec>({
  activeDeadlineSeconds: ours,
  affinity: theirs,
  automountServiceAccountToken: ours,
  containers,
  dnsConfig: part<V1PodDNSConfig>({ nameservers: ours, options: theirs, searches: ours }),
  dnsPolicy: usually('ClusterFirst'),
  enableServiceLinks: theirs,
  ephemeralContainers: ours,
  hostAliases: ours,
  hostIPC: ours,
  hostNetwork: ours,
  hostPID: ours,
  hostUsers: theirs,
  hostname: ours,
  hostnameOverride: ours,
  imagePullSecrets: theirs,
  initContainers: containers,
  nodeName: ours,
  nodeSelector: theirs,
  os: theirs,
  overhead: theirs,
  preemptionPolicy: theirs,
  priority: theirs,
  priorityClassName: theirs,
  readinessGates: ours,
  resourceClaims: theirs,
  resources: theirs,
  restartPolicy: usually('Always'),
  runtimeClassName: theirs,
  schedulerName: theirs,
  schedulingGates: ours,
  schedulingGroup: theirs,
  securityContext: part<V1PodSecurityContext>({
    appArmorProfile: theirs,
    fsGroup: ours,
    fsGroupChangePolicy: theirs,
    runAsGroup: ours,
    runAsNonRoot: theirs,
    runAsUser: ours,
    seLinuxChangePolicy: theirs,
    seLinuxOptions: theirs,
    seccompProfile: usually({ type: 'RuntimeDefault' }),
    supplementalGroups: ours,
    supplementalGroupsPolicy: theirs,
    sysctls: ours,
    windowsOptions: theirs,
  }),
  serviceAccount: ours,
  serviceAccountName: ours,
  setHostnameAsFQDN: ours,
  shareProcessNamespace: ours,
  subdomain: ours,
  terminationGracePeriodSeconds: theirs,
  tolerations: theirs,
  topologySpreadConstraints: theirs,
  volumes,
});

/** Annotations are how a restart is asked for, and how other tools leave their marks. */
const template = part<V1PodTemplateSpec>({ metadata: theirs, spec: podSpec });

/** Do not use `whole` for a strategy: the API server defaults the parameters that the operator omits. */
const strategy = <T>(fields: Fields<T>): Whose => ({ discriminator: 'type', fields });

/** By the kind of a child. What is not here has no field that others may write and that decides anything. */
export const whoseSpec: Readonly<Record<string, Whose>> = {
  PodDisruptionBudget: part<V1PodDisruptionBudgetSpec>({
    maxUnavailable: ours,
    minAvailable: ours,
    selector: whole,
    unhealthyPodEvictionPolicy: theirs,
  }),
  NetworkPolicy: part<V1NetworkPolicySpec>({
    egress: ours,
    ingress: whole,
    podSelector: whole,
    policyTypes: whole,
  }),
  Service: part<V1ServiceSpec>({
    allocateLoadBalancerNodePorts: ours,
    clusterIP: theirs,
    clusterIPs: theirs,
    externalIPs: ours,
    externalName: ours,
    externalTrafficPolicy: ours,
    healthCheckNodePort: ours,
    internalTrafficPolicy: usually('Cluster'),
    ipFamilies: theirs,
    ipFamilyPolicy: theirs,
    loadBalancerClass: ours,
    loadBalancerIP: ours,
    loadBalancerSourceRanges: ours,
    ports: only<V1ServicePort>({
      appProtocol: theirs,
      name: theirs,
      nodePort: ours,
      port: ours,
      protocol: theirs,
      targetPort: ours,
    }),
    publishNotReadyAddresses: ours,
    selector: whole,
    sessionAffinity: usually('None'),
    sessionAffinityConfig: ours,
    trafficDistribution: theirs,
    type: usually('ClusterIP'),
  }),
  Deployment: part<V1DeploymentSpec>({
    minReadySeconds: ours,
    paused: ours,
    progressDeadlineSeconds: theirs,
    replicas: theirs,
    revisionHistoryLimit: theirs,
    selector: theirs, // cannot be changed
    strategy: strategy<V1DeploymentStrategy>({ rollingUpdate: theirs, type: usually('RollingUpdate') }),
    template,
  }),
  StatefulSet: part<V1StatefulSetSpec>({
    minReadySeconds: ours,
    ordinals: ours,
    persistentVolumeClaimRetentionPolicy: usually({ whenDeleted: 'Retain', whenScaled: 'Retain' }),
    podManagementPolicy: theirs, // cannot be changed
    replicas: theirs,
    revisionHistoryLimit: theirs,
    selector: theirs, // cannot be changed
    serviceName: theirs, // cannot be changed
    template,
    updateStrategy: strategy<V1StatefulSetUpdateStrategy>({
      rollingUpdate: { fields: { partition: usually(0) } },
      type: usually('RollingUpdate'),
    }),
    volumeClaimTemplates: theirs, // cannot be changed
  }),
  DaemonSet: part<V1DaemonSetSpec>({
    minReadySeconds: ours,
    revisionHistoryLimit: theirs,
    selector: theirs, // cannot be changed
    template,
    updateStrategy: strategy<V1DaemonSetUpdateStrategy>({ rollingUpdate: theirs, type: usually('RollingUpdate') }),
  }),
};
