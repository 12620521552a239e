import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, isRecord, recordAt, recordsAt } from '../json.ts';

/** Returns the kubelet's error message if a Pod's volumes cannot be mounted, or undefined if they can. */
export function findVolumeMountError(api: SandboxApi, pod: KubeObject): string | undefined {
  const { namespace = '' } = pod.metadata;
  for (const volume of recordsAt(pod, 'spec', 'volumes')) {
    const name = String(volume['name']);
    const sources = isRecord(volume['projected']) ? recordsAt(volume, 'projected', 'sources') : [volume];
    for (const source of sources) {
      const problem =
        findVolumeSourceError(api, Builtin.Secret, namespace, source['secret'], 'secretName') ??
        findVolumeSourceError(api, Builtin.ConfigMap, namespace, source['configMap'], 'name');
      if (problem !== undefined) return `MountVolume.SetUp failed for volume "${name}" : ${problem}`;
    }
  }
  return undefined;
}

/** Returns the kubelet's error message if a container references a missing Secret, ConfigMap, key or subPath. */
export function findContainerConfigError(api: SandboxApi, pod: KubeObject, container: JsonObject): string | undefined {
  const { namespace = '' } = pod.metadata;
  for (const source of recordsAt(container, 'envFrom')) {
    const problem =
      findReferenceError(api, Builtin.Secret, namespace, source['secretRef']) ??
      findReferenceError(api, Builtin.ConfigMap, namespace, source['configMapRef']);
    if (problem !== undefined) return problem;
  }
  for (const variable of recordsAt(container, 'env')) {
    const source = recordAt(variable, 'valueFrom');
    const problem =
      findReferenceError(api, Builtin.Secret, namespace, source['secretKeyRef']) ??
      findReferenceError(api, Builtin.ConfigMap, namespace, source['configMapKeyRef']);
    if (problem !== undefined) return problem;
  }
  return findSubPathError(api, pod, container);
}

function findVolumeSourceError(
  api: SandboxApi,
  type: ResourceType,
  namespace: string,
  source: unknown,
  nameField: 'secretName' | 'name',
): string | undefined {
  if (!isRecord(source)) return undefined;
  const name = String(source[nameField] ?? source['name']);
  const isOptional = source['optional'] === true;
  const referenced = api.find(type, { namespace, name });
  if (referenced === undefined) return isOptional ? undefined : `${type.kind.toLowerCase()} "${name}" not found`;
  const missing = recordsAt(source, 'items').find(({ key }) => !hasKey(referenced, String(key)));
  if (missing === undefined || isOptional) return undefined;
  const prefix =
    type.kind === 'Secret' ? 'references non-existent secret key' : 'configmap references non-existent config key';
  return `${prefix}: ${String(missing['key'])}`;
}

/** Checks a reference to a whole object, or to one of its keys. */
function findReferenceError(
  api: SandboxApi,
  type: ResourceType,
  namespace: string,
  source: unknown,
): string | undefined {
  if (!isRecord(source) || source['optional'] === true) return undefined;
  const { name, key } = source;
  const referenced = api.find(type, { namespace, name: String(name) });
  if (referenced === undefined) return `${type.kind.toLowerCase()} "${name}" not found`;
  if (key === undefined || hasKey(referenced, String(key))) return undefined;
  return `couldn't find key ${key} in ${type.kind} ${namespace}/${name}`;
}

/**
 * Returns an error message if a mount's `subPath` is missing from a Secret or ConfigMap volume. Such volumes are
 * read-only.
 */
function findSubPathError(api: SandboxApi, pod: KubeObject, container: JsonObject): string | undefined {
  const { namespace = '' } = pod.metadata;
  for (const mount of recordsAt(container, 'volumeMounts')) {
    if (typeof mount['subPath'] !== 'string' || mount['subPath'] === '') continue;
    const volume = recordsAt(pod, 'spec', 'volumes').find(({ name }) => name === mount['name']);
    const files = listVolumeFiles(api, namespace, volume);
    if (files === undefined || files.some((file) => isWithin(file, String(mount['subPath'])))) continue;
    return `failed to prepare subPath for volumeMount "${String(mount['name'])}" of container "${String(container['name'])}"`;
  }
  return undefined;
}

function listVolumeFiles(api: SandboxApi, namespace: string, volume: JsonObject | undefined): string[] | undefined {
  const isSecret = isRecord(volume?.['secret']);
  if (!isSecret && !isRecord(volume?.['configMap'])) return undefined;
  const source = recordAt(volume, isSecret ? 'secret' : 'configMap');
  const items = recordsAt(source, 'items');
  if (items.length > 0) return items.map(({ path }) => String(path));
  const name = String(source[isSecret ? 'secretName' : 'name']);
  const referenced = api.find(isSecret ? Builtin.Secret : Builtin.ConfigMap, { namespace, name });
  return Object.keys({ ...recordAt(referenced, 'data'), ...recordAt(referenced, 'binaryData') });
}

function isWithin(file: string, path: string): boolean {
  return file === path || file.startsWith(`${path}/`);
}

function hasKey(object: KubeObject, key: string): boolean {
  return key in recordAt(object, 'data') || key in recordAt(object, 'binaryData');
}
