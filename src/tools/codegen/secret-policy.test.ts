import type { V1JSONSchemaProps } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import type { Wire } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { buildCrdSchema } from './crd.ts';
import { buildSecretAdmissionPolicy } from './secret-policy.ts';

/** Finds Secret references by their descriptions. The policy finds them by their field names. */
function listDescribedSecrets(schema: Wire<V1JSONSchemaProps>, path: string): string[] {
  if (/^(Name of (\w+ ){1,3})?Secret\b/.test(schema.description ?? '')) return [path];
  if (schema.items !== undefined) return listDescribedSecrets(schema.items, `${path}[]`);
  return Object.entries(schema.properties ?? {}).flatMap(([key, each]) => listDescribedSecrets(each, `${path}.${key}`));
}

it('checks every field that is described as a Secret', () => {
  const fields = kinds.flatMap((kind) => {
    const policy = JSON.stringify(buildSecretAdmissionPolicy([kind]));
    const paths = listDescribedSecrets(buildCrdSchema(kind).properties?.['spec'] ?? {}, 'spec');
    return paths.map((path) => ({ path, isChecked: policy.includes(`' ${path}`) }));
  });
  expect(fields.length).toBeGreaterThan(40);
  expect(fields.filter(({ isChecked }) => !isChecked)).toEqual([]);
});

it('treats other components of an option as a new reference', () => {
  const nova = kinds.filter(({ type }) => type.kind === 'Nova');
  expect(JSON.stringify(buildSecretAdmissionPolicy(nova))).toContain("item1.components.join(',')");
});
