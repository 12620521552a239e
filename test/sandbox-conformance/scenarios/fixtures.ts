import { TEST_API_GROUP } from '../crds.ts';

/** These functions return API paths in the namespace of the scenario. */
export const coreApiPath = (rest: string): string => `/api/v1/namespaces/{ns}/${rest}`;
export const appsApiPath = (rest: string): string => `/apis/apps/v1/namespaces/{ns}/${rest}`;
export const leasesPath = (rest = ''): string => `/apis/coordination.k8s.io/v1/namespaces/{ns}/leases${rest}`;
export const testGroupPath = (rest: string): string => `/apis/${TEST_API_GROUP}/v1/namespaces/{ns}/${rest}`;
export const operatorGroupPath = (rest: string): string => `/apis/openstack.k8s.io/v1alpha1/namespaces/{ns}/${rest}`;

/** These functions build objects that have only a name and the fields in `rest`. */
export const configMapObject = (name: string, rest: object = {}): object =>
  buildKubeObject('v1', 'ConfigMap', name, rest);
export const secretObject = (name: string, rest: object = {}): object => buildKubeObject('v1', 'Secret', name, rest);
export const serviceObject = (name: string, rest: object = {}): object => buildKubeObject('v1', 'Service', name, rest);
export const leaseObject = (name: string, rest: object = {}): object =>
  buildKubeObject('coordination.k8s.io/v1', 'Lease', name, rest);
export const widgetObject = (name: string, rest: object = {}): object =>
  buildKubeObject(`${TEST_API_GROUP}/v1`, 'Widget', name, rest);
export const ruleObject = (name: string, rest: object = {}): object =>
  buildKubeObject(`${TEST_API_GROUP}/v1`, 'Rule', name, rest);
export const thingObject = (name: string, rest: object = {}): object =>
  buildKubeObject(`${TEST_API_GROUP}/v1`, 'Thing', name, rest);
export const memcachedObject = (name: string, rest: object = {}): object =>
  buildKubeObject('openstack.k8s.io/v1alpha1', 'Memcached', name, rest);

/** Builds a Deployment that has zero replicas by default. */
export function deploymentObject(name: string, containers: readonly object[], rest: object = {}): object {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers } };
  return buildKubeObject('apps/v1', 'Deployment', name, {
    spec: { replicas: 0, selector: { matchLabels: labels }, template, ...rest },
  });
}

export function buildKubeObject(apiVersion: string, kind: string, name: string, rest: object = {}): object {
  const { metadata, ...fields } = rest as { metadata?: object };
  return { apiVersion, kind, metadata: { name, ...metadata }, ...fields };
}
