import { isRecord, type JsonObject } from '../json.ts';
import { canonicalQuantity } from '../schema/quantity.ts';
import { updateListItems, fillMissingFields, updateRecordField, fillNestedFields } from './record-updates.ts';

/** Applies the API server's defaults to a Pod template. */
export function withPodTemplateDefaults(template: JsonObject): JsonObject {
  return updateRecordField(template, 'spec', withPodSpecDefaults);
}

/**
 * Applies the API server's defaults to the spec of a Pod. Missing resource requests default to the limits. Pod
 * templates do not get that default.
 */
export function withPodDefaults(spec: JsonObject): JsonObject {
  const withRequests = (record: JsonObject): JsonObject => updateRecordField(record, 'resources', requestsFromLimits);
  const defaulted = fillMissingFields(withPodSpecDefaults(spec), { enableServiceLinks: true });
  return updateListItems(updateListItems(defaulted, 'containers', withRequests), 'initContainers', withRequests);
}

/** Rewrites the requests and limits of a container or a PersistentVolumeClaim in canonical form. */
export function withCanonicalResources(record: JsonObject): JsonObject {
  const canonicalize = (list: JsonObject): JsonObject => {
    const entries = Object.entries(list).map(([name, value]) => [name, canonicalQuantity(String(value))] as const);
    return entries.every(([name, value]) => list[name] === value) ? list : Object.fromEntries(entries);
  };
  return updateRecordField(record, 'resources', (resources) =>
    updateRecordField(updateRecordField(resources, 'requests', canonicalize), 'limits', canonicalize),
  );
}

function withPodSpecDefaults(spec: JsonObject): JsonObject {
  const account = spec['serviceAccountName'] ?? spec['serviceAccount'];
  const defaulted = fillMissingFields(spec, {
    restartPolicy: 'Always',
    dnsPolicy: 'ClusterFirst',
    terminationGracePeriodSeconds: 30,
    schedulerName: 'default-scheduler',
    securityContext: {},
    ...(account === undefined ? {} : { serviceAccountName: account, serviceAccount: account }),
  });
  return updateListItems(
    updateListItems(updateListItems(defaulted, 'containers', defaultContainer), 'initContainers', defaultContainer),
    'volumes',
    defaultVolume,
  );
}

function defaultContainer(record: JsonObject): JsonObject {
  let defaulted = fillMissingFields(withoutEmptyLists(record), {
    terminationMessagePath: '/dev/termination-log',
    terminationMessagePolicy: 'File',
    imagePullPolicy: hasLatestTag(String(record['image'] ?? '')) ? 'Always' : 'IfNotPresent',
    resources: {},
  });
  defaulted = withCanonicalResources(defaulted);
  defaulted = updateListItems(defaulted, 'ports', (port) => fillMissingFields(port, { protocol: 'TCP' }));
  defaulted = updateListItems(defaulted, 'env', defaultEnvVar);
  for (const name of ['readinessProbe', 'startupProbe', 'livenessProbe'])
    defaulted = updateRecordField(defaulted, name, defaultProbe);
  return defaulted;
}

function withoutEmptyLists(record: JsonObject): JsonObject {
  const entries = Object.entries(record).filter(([, value]) => !Array.isArray(value) || value.length > 0);
  return entries.length === Object.keys(record).length ? record : Object.fromEntries(entries);
}

function hasLatestTag(image: string): boolean {
  if (image.includes('@')) return false;
  const tag = /:([^/:]+)$/.exec(image)?.[1];
  return tag === undefined || tag === 'latest';
}

function requestsFromLimits(resources: JsonObject): JsonObject {
  const limits = resources['limits'];
  return isRecord(limits) ? fillNestedFields(resources, 'requests', limits) : resources;
}

function defaultEnvVar(env: JsonObject): JsonObject {
  // The API server omits an empty value.
  if (env['value'] === '')
    return defaultEnvVar(Object.fromEntries(Object.entries(env).filter(([key]) => key !== 'value')));
  return updateRecordField(env, 'valueFrom', defaultFieldRef);
}

function defaultProbe(record: JsonObject): JsonObject {
  const defaulted = fillMissingFields(record, {
    timeoutSeconds: 1,
    periodSeconds: 10,
    successThreshold: 1,
    failureThreshold: 3,
  });
  const http = updateRecordField(defaulted, 'httpGet', (get) => fillMissingFields(get, { path: '/', scheme: 'HTTP' }));
  return updateRecordField(http, 'grpc', (grpc) => fillMissingFields(grpc, { service: '' }));
}

function defaultVolume(record: JsonObject): JsonObject {
  let defaulted = updateRecordField(record, 'emptyDir', (source) =>
    typeof source['sizeLimit'] === 'string' ? { ...source, sizeLimit: canonicalQuantity(source['sizeLimit']) } : source,
  );
  for (const name of ['secret', 'configMap', 'downwardAPI', 'projected']) {
    defaulted = updateRecordField(defaulted, name, (source) =>
      defaultFieldRefs(fillMissingFields(source, { defaultMode: 420 })),
    );
  }
  defaulted = updateRecordField(defaulted, 'hostPath', (path) => fillMissingFields(path, { type: '' }));
  return updateRecordField(defaulted, 'projected', (projected) =>
    updateListItems(projected, 'sources', (source) =>
      updateRecordField(updateRecordField(source, 'downwardAPI', defaultFieldRefs), 'serviceAccountToken', (token) =>
        fillMissingFields(token, { expirationSeconds: 3600 }),
      ),
    ),
  );
}

function defaultFieldRefs(source: JsonObject): JsonObject {
  return updateListItems(source, 'items', defaultFieldRef);
}

function defaultFieldRef(source: JsonObject): JsonObject {
  return updateRecordField(source, 'fieldRef', (ref) => fillMissingFields(ref, { apiVersion: 'v1' }));
}
