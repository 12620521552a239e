import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { isJsonEqual, type JsonObject, recordAt, recordsAt, mergePatch } from '../json.ts';
import { forbiddenError } from '../status-errors.ts';
import type { ObjectStore } from '../store/store.ts';
import { TEMPLATE_GENERATION_ANNOTATION, withServerDefaults } from './defaults.ts';
import { updateListItems, fillMissingFields, updateRecordField } from './record-updates.ts';

/**
 * Runs mutating admission for a new built-in object. Applies fixed defaults, and allocates values that depend on the
 * cluster's state, such as a Service's cluster IP.
 */
export function admitCreate(
  store: ObjectStore,
  type: ResourceType,
  object: KubeObject,
  nextSerial: () => number,
): KubeObject {
  const defaulted = withServerDefaults(type, object);
  switch (`${type.kind}.${type.group}`) {
    case 'Namespace.':
      return { ...defaulted, spec: { finalizers: ['kubernetes'] }, status: { phase: 'Active' } };
    case 'Service.':
      return { ...withNodePorts(withClusterIP(defaulted, nextSerial)), status: { loadBalancer: {} } };
    case 'Pod.':
      return admitPod(store, defaulted);
    case 'PersistentVolumeClaim.':
      return {
        ...withDefaultClass(store, defaulted),
        metadata: {
          ...defaulted.metadata,
          finalizers: withItem(defaulted.metadata.finalizers, PVC_PROTECTION_FINALIZER),
        },
        status: { phase: 'Pending' },
      };
    case 'Job.batch':
      return { ...withJobSelector(defaulted), status: {} };
    case 'CustomResourceDefinition.apiextensions.k8s.io':
      return { ...defaulted, status: initialCrdStatus(defaulted) };
    default: {
      const status = INITIAL_STATUSES[`${type.kind}.${type.group}`];
      return status === undefined ? defaulted : { ...defaulted, status };
    }
  }
}

const INITIAL_STATUSES: Readonly<Record<string, JsonObject>> = {
  'Ingress.networking.k8s.io': { loadBalancer: {} },
  'Deployment.apps': {},
  'ReplicaSet.apps': { replicas: 0 },
  'StatefulSet.apps': { replicas: 0 },
  'DaemonSet.apps': { currentNumberScheduled: 0, numberMisscheduled: 0, desiredNumberScheduled: 0, numberReady: 0 },
  'PodDisruptionBudget.policy': { disruptionsAllowed: 0, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 },
};

/**
 * Runs mutating admission for an update. Allocated values, such as the cluster IP, are kept if the update omits them.
 */
export function admitUpdate(type: ResourceType, old: KubeObject, object: KubeObject): KubeObject {
  const defaulted = withServerDefaults(type, object);
  switch (`${type.kind}.${type.group}`) {
    case 'Service.': {
      const { clusterIP, clusterIPs, ipFamilies, ipFamilyPolicy } = recordAt(old, 'spec');
      const allocated = { clusterIP, clusterIPs, ipFamilies, ipFamilyPolicy };
      return withNodePorts(
        updateRecordField(defaulted, 'spec', (spec) => fillMissingFields(spec, allocated)) as KubeObject,
        old,
      );
    }
    case 'DaemonSet.apps':
      return withTemplateGeneration(old, defaulted);
    case 'Namespace.':
      return updateRecordField({ ...defaulted, spec: defaulted['spec'] ?? old['spec'] }, 'spec', (spec) =>
        fillMissingFields(spec, { finalizers: recordAt(old, 'spec')['finalizers'] }),
      ) as KubeObject;
    default:
      return defaulted;
  }
}

export const PVC_PROTECTION_FINALIZER = 'kubernetes.io/pvc-protection';
export const DEFAULT_STORAGE_CLASS_ANNOTATION = 'storageclass.kubernetes.io/is-default-class';

/**
 * Increments a DaemonSet's template generation annotation when its Pod template changes. Any value that the client sent
 * for the annotation is ignored.
 */
function withTemplateGeneration(old: KubeObject, daemonSet: KubeObject): KubeObject {
  const isTemplateChanged = !isJsonEqual(recordAt(old, 'spec')['template'], recordAt(daemonSet, 'spec')['template']);
  const before = Number(old.metadata.annotations?.[TEMPLATE_GENERATION_ANNOTATION] ?? 1);
  const annotations = {
    ...daemonSet.metadata.annotations,
    [TEMPLATE_GENERATION_ANNOTATION]: String(isTemplateChanged ? before + 1 : before),
  };
  return { ...daemonSet, metadata: { ...daemonSet.metadata, annotations } };
}

function withItem(list: readonly string[] | undefined, added: string): string[] {
  return [...(list ?? []).filter((item) => item !== added), added];
}

/** Returns the status of a new CRD. The CRD controller sets the conditions and accepted names later. */
function initialCrdStatus(crd: KubeObject): JsonObject {
  const storageVersion = recordsAt(crd, 'spec', 'versions').find((version) => version['storage'] === true);
  return { conditions: null, acceptedNames: { plural: '', kind: '' }, storedVersions: [storageVersion?.['name']] };
}

function withClusterIP(service: KubeObject, nextSerial: () => number): KubeObject {
  const requested = recordAt(service, 'spec');
  const spec =
    requested['type'] === 'ExternalName' ? requested : fillMissingFields(requested, defaultIpFamilies(requested));
  if (spec['clusterIP'] === undefined || spec['clusterIP'] === '') {
    const n = nextSerial();
    const clusterIP = `10.96.${Math.floor(n / 254) % 256}.${(n % 254) + 1}`;
    return { ...service, spec: { ...spec, clusterIP, clusterIPs: [clusterIP] } };
  }
  return { ...service, spec: fillMissingFields(spec, { clusterIPs: [spec['clusterIP']] }) };
}

/**
 * Assigns node ports to a Service. Existing ports keep their number. New ports get a number based on the cluster IP.
 */
function withNodePorts(service: KubeObject, old?: KubeObject): KubeObject {
  const { type, clusterIP } = recordAt(service, 'spec');
  if (type !== 'NodePort' && type !== 'LoadBalancer') return service;
  const [third = 0, fourth = 0] = String(clusterIP).split('.').slice(2).map(Number);
  const oldPorts = recordsAt(old, 'spec', 'ports');
  let next = (third * 254 + fourth) * 4;
  const assignNodePort = (port: JsonObject): JsonObject => {
    const oldPort = oldPorts.find(
      (candidate) => candidate['port'] === port['port'] && candidate['protocol'] === port['protocol'],
    );
    return fillMissingFields(port, { nodePort: oldPort?.['nodePort'] ?? 30_000 + (next++ % 2768) });
  };
  return updateRecordField(service, 'spec', (spec) => updateListItems(spec, 'ports', assignNodePort)) as KubeObject;
}

/** A headless Service without a selector is dual-stack. Any other Service is IPv4 only. */
function defaultIpFamilies({ clusterIP, selector }: JsonObject): JsonObject {
  return clusterIP === 'None' && selector === undefined
    ? { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'RequireDualStack' }
    : { ipFamilies: ['IPv4'], ipFamilyPolicy: 'SingleStack' };
}

function admitPod(store: ObjectStore, pod: KubeObject): KubeObject {
  const { name, namespace = '' } = pod.metadata;
  const account = String(recordAt(pod, 'spec')['serviceAccountName'] ?? 'default');
  if (store.get(Builtin.ServiceAccount, `${namespace}/${account}`) === undefined) {
    const why = `error looking up service account ${namespace}/${account}: serviceaccount "${account}" not found`;
    throw forbiddenError('pods', name, why);
  }
  const spec = fillMissingFields(recordAt(pod, 'spec'), { serviceAccountName: account, serviceAccount: account });
  return { ...pod, spec, status: { phase: 'Pending', qosClass: qosClassOf(spec) } };
}

function qosClassOf(spec: JsonObject): string {
  const containers = [...recordsAt(spec, 'initContainers'), ...recordsAt(spec, 'containers')];
  const requestsAndLimits = containers.map(
    ({ resources }) => [recordAt(resources, 'requests'), recordAt(resources, 'limits')] as const,
  );
  if (requestsAndLimits.every(([requests, limits]) => Object.keys(requests).length + Object.keys(limits).length === 0))
    return 'BestEffort';
  const isGuaranteed = requestsAndLimits.every(([requests, limits]) =>
    ['cpu', 'memory'].every((key) => limits[key] !== undefined && requests[key] === limits[key]),
  );
  return isGuaranteed ? 'Guaranteed' : 'Burstable';
}

function withDefaultClass(store: ObjectStore, claim: KubeObject): KubeObject {
  const spec = recordAt(claim, 'spec');
  if (spec['storageClassName'] !== undefined) return claim;
  const defaultClass = store
    .list(Builtin.StorageClass)
    .find((storageClass) => storageClass.metadata.annotations?.[DEFAULT_STORAGE_CLASS_ANNOTATION] === 'true');
  return defaultClass === undefined
    ? claim
    : { ...claim, spec: { ...spec, storageClassName: defaultClass.metadata.name } };
}

/** Adds the selector and labels that tie Pods to this Job's UID. */
function withJobSelector(job: KubeObject): KubeObject {
  const { name, uid = '' } = job.metadata;
  const matchLabels = { 'batch.kubernetes.io/controller-uid': uid };
  const labels = { ...matchLabels, 'batch.kubernetes.io/job-name': name, 'controller-uid': uid, 'job-name': name };
  const spec = recordAt(mergePatch(job['spec'], { template: { metadata: { labels } } }));
  return { ...job, spec: { ...spec, selector: { matchLabels } } };
}
