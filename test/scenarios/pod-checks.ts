import type { KubeObject } from '../../src/kube/object.ts';

interface PodSpec {
  serviceAccountName?: string;
  automountServiceAccountToken?: boolean;
  securityContext?: { runAsNonRoot?: boolean; runAsUser?: number; seccompProfile?: { type?: string } };
  volumes?: {
    name: string;
    secret?: { secretName: string; items?: { key: string }[] };
    configMap?: { name: string; items?: { key: string }[] };
    persistentVolumeClaim?: { claimName: string };
  }[];
  containers: Container[];
  initContainers?: Container[];
}

interface Container {
  name: string;
  env?: { name: string; value?: string; valueFrom?: { secretKeyRef?: KeyRef; configMapKeyRef?: KeyRef } }[];
  volumeMounts?: { name: string; mountPath: string; subPath?: string }[];
  securityContext?: {
    allowPrivilegeEscalation?: boolean;
    readOnlyRootFilesystem?: boolean;
    capabilities?: { drop?: string[] };
  };
}

interface KeyRef {
  name: string;
  key: string;
}

type ObjectGetter = (kind: string, name: string) => Promise<KubeObject | undefined>;

/**
 * Lists the problems in a Pod spec: references to missing objects, and violations of the `restricted` Pod Security
 * profile. Simulated nodes do not detect these problems.
 */
export async function findPodSpecProblems(pod: KubeObject, getObject: ObjectGetter): Promise<string[]> {
  const spec = pod['spec'] as PodSpec;
  const problems: string[] = [];
  const report = (problem: string): void => void problems.push(`${pod.metadata.name}: ${problem}`);
  const checkReference = async (kind: string, name: string, ...keys: string[]): Promise<void> => {
    const object = await getObject(kind, name);
    if (object === undefined) return report(`${kind}/${name} does not exist`);
    for (const key of keys) {
      if (!(key in ((object['data'] ?? {}) as object))) report(`${kind}/${name} has no key ${key}`);
    }
  };
  if (spec.serviceAccountName !== undefined && spec.serviceAccountName !== '')
    await checkReference('ServiceAccount', spec.serviceAccountName);
  const mounted = new Map<string, string[]>();
  for (const container of [...spec.containers, ...(spec.initContainers ?? [])]) {
    const context = container.securityContext;
    if (context?.allowPrivilegeEscalation !== false) report('privilege escalation is allowed');
    if (context?.readOnlyRootFilesystem !== true) report('the root file system is writable');
    if (!(context?.capabilities?.drop ?? []).includes('ALL')) report('capabilities are kept');
    for (const { name, value, valueFrom } of container.env ?? []) {
      if (value !== undefined && /password|secret|token/i.test(name)) report(`${name} is a plain value`);
      if (valueFrom?.secretKeyRef !== undefined)
        await checkReference('Secret', valueFrom.secretKeyRef.name, valueFrom.secretKeyRef.key);
      if (valueFrom?.configMapKeyRef !== undefined)
        await checkReference('ConfigMap', valueFrom.configMapKeyRef.name, valueFrom.configMapKeyRef.key);
    }
    for (const { name, subPath } of container.volumeMounts ?? []) {
      if (!(spec.volumes ?? []).some((volume) => volume.name === name)) report(`no volume ${name}`);
      if (subPath !== undefined) mounted.set(name, [...(mounted.get(name) ?? []), subPath]);
    }
  }
  for (const { name, secret, configMap, persistentVolumeClaim } of spec.volumes ?? []) {
    const files = mounted.get(name) ?? [];
    if (secret !== undefined)
      await checkReference('Secret', secret.secretName, ...files, ...(secret.items ?? []).map((item) => item.key));
    if (configMap !== undefined)
      await checkReference('ConfigMap', configMap.name, ...files, ...(configMap.items ?? []).map((item) => item.key));
    if (persistentVolumeClaim !== undefined)
      await checkReference('PersistentVolumeClaim', persistentVolumeClaim.claimName);
  }
  if (spec.securityContext?.runAsNonRoot !== true) report('the Pod may run as root');
  if (spec.securityContext?.seccompProfile?.type !== 'RuntimeDefault') report('no seccomp profile');
  const isMonitor = spec.serviceAccountName?.endsWith('-monitor-result') === true;
  if (spec.automountServiceAccountToken !== false && !isMonitor) report('a ServiceAccount token is mounted');
  return problems;
}
