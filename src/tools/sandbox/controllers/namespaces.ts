import { Builtin } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordsAt } from '../json.ts';
import { SimulatedController, enqueueObject } from './controller.ts';

/**
 * Starts the namespace controller, which creates the default ServiceAccount and root CA ConfigMap in each namespace.
 * When a namespace is deleted, the controller deletes its objects with background propagation. It waits for their
 * finalizers and then removes the namespace.
 */
export function startNamespaceController(api: SandboxApi, delayMs: () => number): SimulatedController {
  const controller = new SimulatedController({ api, delayMs, reconcile: (key) => reconcile(api, key.slice(1)) })
    .on(Builtin.Namespace, enqueueObject)
    .on(undefined, ({ type, object }) => {
      const { namespace } = object.metadata;
      const mayBeDefaultObject =
        type === 'DELETED' && (object.kind === 'ServiceAccount' || object.kind === 'ConfigMap');
      return namespace !== undefined && (mayBeDefaultObject || isNamespaceTerminating(api, namespace))
        ? [`/${namespace}`]
        : [];
    });
  for (const namespace of api.store.list(Builtin.Namespace)) ensureDefaultObjects(api, namespace.metadata.name);
  return controller;
}

function reconcile(api: SandboxApi, name: string): void {
  const namespace = api.find(Builtin.Namespace, { name });
  if (namespace === undefined) return;
  if (namespace.metadata.deletionTimestamp === undefined) {
    ensureDefaultObjects(api, name);
    return;
  }
  for (const { resource, object } of api.store.listNamespace(name)) {
    if (object.metadata.deletionTimestamp !== undefined) continue;
    // Skip an object that no longer exists. An earlier deletion in this loop may have removed it.
    if (api.find(resource, object.metadata) === undefined) continue;
    api.delete(resource, object.metadata, { propagationPolicy: 'Background' });
  }
  if (api.store.listNamespace(name).length > 0 || recordsAt(namespace, 'spec', 'finalizers').length === 0) return;
  api.update(Builtin.Namespace, { name }, (live) => ({ ...live, spec: { finalizers: [] } }));
}

function ensureDefaultObjects(api: SandboxApi, namespace: string): void {
  const account = { name: 'default', namespace };
  if (api.find(Builtin.ServiceAccount, account) === undefined) {
    api.create(Builtin.ServiceAccount, { apiVersion: 'v1', kind: 'ServiceAccount', metadata: account });
  }
  const rootCa = { name: 'kube-root-ca.crt', namespace };
  if (api.find(Builtin.ConfigMap, rootCa) === undefined) {
    const data = { 'ca.crt': 'the sandbox has no certificate authority\n' };
    api.create(Builtin.ConfigMap, { apiVersion: 'v1', kind: 'ConfigMap', metadata: rootCa, data });
  }
}

function isNamespaceTerminating(api: SandboxApi, name: string): boolean {
  return api.find(Builtin.Namespace, { name })?.metadata.deletionTimestamp !== undefined;
}
