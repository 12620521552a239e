import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import type { ApiServerTarget } from './http.ts';
import { testCrdSchemas } from './schemas.ts';

/** Installs the operator's CRDs and the test CRDs, calls `run`, and then deletes the test CRDs. */
export async function withTestCrds<T>(target: ApiServerTarget, run: () => Promise<T>): Promise<T> {
  const temporary = Object.entries(testCrdSchemas).map(([kind, { schema, ...rest }]) =>
    buildTestCrd(kind, schema, rest),
  );
  for (const definition of [...readOperatorCrds(), ...temporary]) await installCrd(target, definition);
  try {
    return await run();
  } finally {
    for (const { metadata } of temporary)
      await target.send({ method: 'DELETE', path: `${CRD_PATH}/${metadata.name}`, headers: {} });
  }
}

export interface CrdManifest {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly group: string;
    readonly names: { readonly plural: string };
    readonly versions: readonly { readonly name: string }[];
  };
}

export const TEST_API_GROUP = 'contract.example.com';

/** Builds a CRD with one version. It has the status subresource unless `versionOverrides` replaces `subresources`. */
export function buildTestCrd(
  kind: string,
  schema: object,
  versionOverrides: object = {},
  group = TEST_API_GROUP,
  scope = 'Namespaced',
) {
  const plural = `${kind.toLowerCase()}s`;
  const version = {
    name: 'v1',
    served: true,
    storage: true,
    subresources: { status: {} },
    schema: { openAPIV3Schema: schema },
    ...versionOverrides,
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope, names: { plural, kind }, versions: [version] },
  };
}

const CRD_PATH = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

function readOperatorCrds(): CrdManifest[] {
  const folder = new URL('../../charts/openstack-operator/charts/crds/definitions/', import.meta.url);
  const files = readdirSync(folder).filter((name) => name !== 'kustomization.yaml');
  return files.map((name) => parse(readFileSync(new URL(name, folder), 'utf8')) as CrdManifest);
}

/**
 * Creates or updates a CRD and waits until it is served. If the server rejects the CRD, the error is logged and not
 * thrown. The scenarios that need the CRD then report the failure.
 */
async function installCrd(target: ApiServerTarget, definition: CrdManifest): Promise<void> {
  const { name } = definition.metadata;
  const headers = { 'Content-Type': 'application/json' };
  const created = await target.send({ method: 'POST', path: CRD_PATH, headers, body: JSON.stringify(definition) });
  if (created.status === 409) {
    const body = JSON.stringify({ spec: definition.spec });
    await target.send({
      method: 'PATCH',
      path: `${CRD_PATH}/${name}`,
      headers: { 'Content-Type': 'application/merge-patch+json' },
      body,
    });
  } else if (created.status !== 201) {
    console.error(`${target.name} rejected ${name}: ${created.status} ${created.text.slice(0, 500)}`);
    return;
  }
  const { group, names, versions } = definition.spec;
  const listPath = `/apis/${group}/${versions[0]!.name}/${names.plural}`;
  const deadline = Date.now() + target.waitTimeoutMs;
  while ((await target.send({ method: 'GET', path: listPath, headers: {} })).status !== 200 && Date.now() < deadline)
    await sleep(50);
}
