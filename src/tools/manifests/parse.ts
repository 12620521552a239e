/** Reads the objects in the text of a manifest, as kubectl does. */
import { isObject } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { parseDocuments, type ParseOptions } from './documents.ts';
import { ManifestError } from './errors.ts';

const maxReportedErrors = 10;

/**
 * Parses YAML or JSON documents, and expands Lists. It omits a hook with a generated name.
 *
 * @throws ManifestError with the file and the line of the first error in each document.
 */
export function parseManifests(text: string, file: string, options?: ParseOptions): KubeObject[] {
  const objects: KubeObject[][] = [];
  const errors: ManifestError[] = [];
  for (const document of parseDocuments(text, file, options)) {
    try {
      if (document instanceof Error) throw document;
      objects.push(listObjects(document.value, `${file}:${document.line}`));
    } catch (error) {
      if (!(error instanceof ManifestError)) throw error;
      if (errors.push(error) === maxReportedErrors) break;
    }
  }
  const [first, second] = errors;
  if (first) throw second ? new ManifestError(errors.map(({ message }) => message).join('\n')) : first;
  return objects.flat();
}

/** kubectl reads each document that has the field `items` as a List. */
function listObjects(document: unknown, location: string): KubeObject[] {
  if (!isObject(document) || !('items' in document)) return checkObject(document, location);
  const { apiVersion, kind } = document;
  const items = document['items'] ?? [];
  if (typeof kind !== 'string' || !kind.endsWith('List') || !Array.isArray(items))
    throw new ManifestError(`${location}: an object with the field items must be a List, and items must be a list`);
  // The items in a response of the API server have no type.
  const type = { apiVersion, kind: kind.slice(0, -'List'.length) };
  return items.flatMap((item: unknown, index) => {
    const isUntyped = isObject(item) && !item['kind'] && !item['apiVersion'];
    return checkObject(isUntyped ? { ...item, ...type } : item, `${location}: items[${index}]`);
  });
}

function checkObject(value: unknown, location: string): KubeObject[] {
  if (isObject(value) && Array.isArray(value['items']))
    throw new ManifestError(`${location}: kubectl does not accept a List in a List`);
  if (isManifest(value)) return [value];
  if (isHook(value)) return [];
  if (isObject(value) && value['kind'] === 'Kustomization')
    throw new ManifestError(`${location}: a Kustomization is not a manifest. Use the output of kubectl kustomize`);
  throw new ManifestError(`${location}: each object must have apiVersion, kind and metadata.name`);
}

/** Returns true for a hook of Helm or Argo CD. */
export function isHook(value: unknown): boolean {
  const annotations = isObject(value) && isObject(value['metadata']) && value['metadata']['annotations'];
  return isObject(annotations) && ('helm.sh/hook' in annotations || 'argocd.argoproj.io/hook' in annotations);
}

function isManifest(value: unknown): value is KubeObject {
  if (!isObject(value) || !isObject(value['metadata'])) return false;
  const fields = [value['apiVersion'], value['kind'], value['metadata']['name']];
  return fields.every((field) => typeof field === 'string' && field !== '');
}
