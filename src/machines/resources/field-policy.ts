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
import type { FieldPolicy } from '../../kube/foreign-fields.ts';

// A field policy defines whether other clients may set a field that the operator omits. The operator reserves the
// fields that control an object's processes, user, data and traffic routing. Other clients may set scheduling,
// resources and metadata. The types require a policy for every field, so a new Kubernetes field causes a compile error.

/** Any client may set this field. */
const unmanaged: FieldPolicy = {};
/** Only the operator may set this field. A value that another client sets is removed. */
const managed: FieldPolicy = { isExclusive: true };
/**
 * Only the operator may set this field or anything nested in it. Use this policy only if the API server adds no
 * defaults inside the value.
 */
const managedExactly: FieldPolicy = { isExclusive: true, isAtomic: true };

type Fields<T> = Readonly<Record<keyof T, FieldPolicy>>;

function managedWithDefault(value: unknown): FieldPolicy {
  return { defaultValue: value };
}

/**
 * Returns the policy for a nested object that the API server fills in. The object may exist even if the operator omits
 * it.
 */
function alwaysPresent<T>(fields: Fields<T>): FieldPolicy {
  return { fields };
}

/** The policy for an object, or a list of objects, that may exist only if the operator sets it. */
function managedObject<T>(fields: Fields<T>): FieldPolicy {
  return { isExclusive: true, fields };
}

const securityContext = alwaysPresent<V1SecurityContext>({
  allowPrivilegeEscalation: managed,
  appArmorProfile: unmanaged,
  capabilities: { fields: { add: managed } },
  privileged: managed,
  procMount: managedWithDefault('Default'),
  readOnlyRootFilesystem: unmanaged,
  runAsGroup: managed,
  runAsNonRoot: unmanaged,
  runAsUser: managed,
  seLinuxOptions: unmanaged,
  seccompProfile: managedWithDefault({ type: 'RuntimeDefault' }),
  windowsOptions: unmanaged,
});

const probe = managedObject<V1Probe>({
  exec: managed,
  failureThreshold: unmanaged,
  grpc: managed,
  httpGet: managed,
  initialDelaySeconds: unmanaged,
  periodSeconds: unmanaged,
  successThreshold: unmanaged,
  tcpSocket: managed,
  terminationGracePeriodSeconds: unmanaged,
  timeoutSeconds: unmanaged,
});

const containers = managedObject<V1Container>({
  args: managed,
  command: managed,
  env: managedObject<V1EnvVar>({
    name: managed,
    value: managed,
    valueFrom: managedObject<V1EnvVarSource>({
      configMapKeyRef: managed,
      fieldRef: managed,
      fileKeyRef: managed,
      resourceFieldRef: managed,
      secretKeyRef: managed,
    }),
  }),
  envFrom: managed,
  image: managed,
  imagePullPolicy: unmanaged,
  lifecycle: managedObject<V1Lifecycle>({ postStart: managedExactly, preStop: managedExactly, stopSignal: managed }),
  livenessProbe: probe,
  name: managed,
  ports: managedObject<V1ContainerPort>({
    containerPort: managed,
    hostIP: managed,
    hostPort: managed,
    name: unmanaged,
    protocol: unmanaged,
  }),
  readinessProbe: probe,
  resizePolicy: unmanaged,
  resources: unmanaged,
  restartPolicy: managed,
  restartPolicyRules: managed,
  securityContext,
  startupProbe: probe,
  stdin: unmanaged,
  stdinOnce: unmanaged,
  terminationMessagePath: unmanaged,
  terminationMessagePolicy: unmanaged,
  tty: unmanaged,
  volumeDevices: managed,
  volumeMounts: managedObject<V1VolumeMount>({
    mountPath: managed,
    mountPropagation: managedWithDefault('None'),
    name: managed,
    readOnly: unmanaged,
    recursiveReadOnly: unmanaged,
    subPath: managed,
    subPathExpr: managed,
  }),
  workingDir: managed,
});

const volumes = managedObject<V1Volume>({
  awsElasticBlockStore: managed,
  azureDisk: managed,
  azureFile: managed,
  cephfs: managed,
  cinder: managed,
  configMap: managed,
  csi: managed,
  downwardAPI: managed,
  emptyDir: managed,
  ephemeral: managed,
  fc: managed,
  flexVolume: managed,
  flocker: managed,
  gcePersistentDisk: managed,
  gitRepo: managed,
  glusterfs: managed,
  hostPath: managed,
  image: managed,
  iscsi: managed,
  name: managed,
  nfs: managed,
  persistentVolumeClaim: managed,
  photonPersistentDisk: managed,
  portworxVolume: managed,
  projected: managed,
  quobyte: managed,
  rbd: managed,
  scaleIO: managed,
  secret: managed,
  storageos: managed,
  vsphereVolume: managed,
});

const podSpec = alwaysPresent<V1PodSpec>({
  activeDeadlineSeconds: managed,
  affinity: unmanaged,
  automountServiceAccountToken: managed,
  containers,
  dnsConfig: alwaysPresent<V1PodDNSConfig>({ nameservers: managed, options: unmanaged, searches: managed }),
  dnsPolicy: managedWithDefault('ClusterFirst'),
  enableServiceLinks: unmanaged,
  ephemeralContainers: managed,
  hostAliases: managed,
  hostIPC: managed,
  hostNetwork: managed,
  hostPID: managed,
  hostUsers: unmanaged,
  hostname: managed,
  hostnameOverride: managed,
  imagePullSecrets: unmanaged,
  initContainers: containers,
  nodeName: managed,
  nodeSelector: unmanaged,
  os: unmanaged,
  overhead: unmanaged,
  preemptionPolicy: unmanaged,
  priority: unmanaged,
  priorityClassName: unmanaged,
  readinessGates: managed,
  resourceClaims: unmanaged,
  resources: unmanaged,
  restartPolicy: managedWithDefault('Always'),
  runtimeClassName: unmanaged,
  schedulerName: unmanaged,
  schedulingGates: managed,
  schedulingGroup: unmanaged,
  securityContext: alwaysPresent<V1PodSecurityContext>({
    appArmorProfile: unmanaged,
    fsGroup: managed,
    fsGroupChangePolicy: unmanaged,
    runAsGroup: managed,
    runAsNonRoot: unmanaged,
    runAsUser: managed,
    seLinuxChangePolicy: unmanaged,
    seLinuxOptions: unmanaged,
    seccompProfile: managedWithDefault({ type: 'RuntimeDefault' }),
    supplementalGroups: managed,
    supplementalGroupsPolicy: unmanaged,
    sysctls: managed,
    windowsOptions: unmanaged,
  }),
  serviceAccount: managed,
  serviceAccountName: managed,
  setHostnameAsFQDN: managed,
  shareProcessNamespace: managed,
  subdomain: managed,
  terminationGracePeriodSeconds: unmanaged,
  tolerations: unmanaged,
  topologySpreadConstraints: unmanaged,
  volumes,
});

/**
 * Other clients may change the Pod template's metadata, because `kubectl rollout restart` and other tools write
 * annotations there.
 */
const template = alwaysPresent<V1PodTemplateSpec>({ metadata: unmanaged, spec: podSpec });

/**
 * Returns the field policy for a workload's update strategy. The policy allows an inexact match, because the API server
 * fills in omitted parameters.
 */
const strategy = <T>(fields: Fields<T>): FieldPolicy => ({ discriminator: 'type', fields });

/**
 * The field policy for the spec of each Kubernetes kind. Unlisted kinds have no mutable spec field that needs
 * protection.
 */
export const specFieldPoliciesByKind: Readonly<Record<string, FieldPolicy>> = {
  PodDisruptionBudget: alwaysPresent<V1PodDisruptionBudgetSpec>({
    maxUnavailable: managed,
    minAvailable: managed,
    selector: managedExactly,
    unhealthyPodEvictionPolicy: unmanaged,
  }),
  NetworkPolicy: alwaysPresent<V1NetworkPolicySpec>({
    egress: managedExactly,
    ingress: managedExactly,
    podSelector: managedExactly,
    policyTypes: managedExactly,
  }),
  Service: alwaysPresent<V1ServiceSpec>({
    allocateLoadBalancerNodePorts: managed,
    clusterIP: unmanaged,
    clusterIPs: unmanaged,
    externalIPs: managed,
    externalName: managed,
    externalTrafficPolicy: managed,
    healthCheckNodePort: managed,
    internalTrafficPolicy: managedWithDefault('Cluster'),
    ipFamilies: unmanaged,
    ipFamilyPolicy: unmanaged,
    loadBalancerClass: managed,
    loadBalancerIP: managed,
    loadBalancerSourceRanges: managed,
    ports: managedObject<V1ServicePort>({
      appProtocol: unmanaged,
      name: unmanaged,
      nodePort: managed,
      port: managed,
      protocol: unmanaged,
      targetPort: managed,
    }),
    publishNotReadyAddresses: managed,
    selector: managedExactly,
    sessionAffinity: managedWithDefault('None'),
    sessionAffinityConfig: managed,
    trafficDistribution: unmanaged,
    type: managedWithDefault('ClusterIP'),
  }),
  Deployment: alwaysPresent<V1DeploymentSpec>({
    minReadySeconds: managed,
    paused: managed,
    progressDeadlineSeconds: unmanaged,
    replicas: unmanaged,
    revisionHistoryLimit: unmanaged,
    selector: unmanaged, // immutable
    strategy: strategy<V1DeploymentStrategy>({ rollingUpdate: unmanaged, type: managedWithDefault('RollingUpdate') }),
    template,
  }),
  StatefulSet: alwaysPresent<V1StatefulSetSpec>({
    minReadySeconds: managed,
    ordinals: managed,
    persistentVolumeClaimRetentionPolicy: managedWithDefault({ whenDeleted: 'Retain', whenScaled: 'Retain' }),
    podManagementPolicy: unmanaged, // immutable
    replicas: unmanaged,
    revisionHistoryLimit: unmanaged,
    selector: unmanaged, // immutable
    serviceName: unmanaged, // immutable
    template,
    updateStrategy: strategy<V1StatefulSetUpdateStrategy>({
      rollingUpdate: { fields: { partition: managedWithDefault(0) } },
      type: managedWithDefault('RollingUpdate'),
    }),
    volumeClaimTemplates: unmanaged, // immutable
  }),
  DaemonSet: alwaysPresent<V1DaemonSetSpec>({
    minReadySeconds: managed,
    revisionHistoryLimit: unmanaged,
    selector: unmanaged, // immutable
    template,
    updateStrategy: strategy<V1DaemonSetUpdateStrategy>({
      rollingUpdate: unmanaged,
      type: managedWithDefault('RollingUpdate'),
    }),
  }),
};
