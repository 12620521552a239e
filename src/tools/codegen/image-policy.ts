import type { V1JSONSchemaProps } from '@kubernetes/client-node';
import type { Wire } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { buildAdmissionPolicy } from './admission-policy.ts';
import { buildCrdSchema } from './crd.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';

/**
 * Builds a ValidatingAdmissionPolicy and its binding. Together they reject images outside the operator's allow list.
 *
 * The policy embeds the list, because ConfigMap parameters can go stale. An API server stops refreshing them once the
 * last binding with such a parameter is deleted (kubernetes/kubernetes#130887).
 */
export function buildImageAdmissionPolicy(kinds: readonly KindDefinition[], images: string): readonly object[] {
  const { group } = getOperatorOf(kinds);
  const name = `allowed-images.${group}`;
  const fields = [
    ...new Set(kinds.flatMap((kind) => imageFields(buildCrdSchema(kind).properties?.['spec'] ?? {}, 'spec'))),
  ].sort();
  return buildAdmissionPolicy(name, {
    matchConstraints: {
      resourceRules: [
        {
          apiGroups: [group],
          apiVersions: ['*'],
          operations: ['CREATE', 'UPDATE'],
          resources: kinds.map(({ type }) => type.plural).sort(),
        },
      ],
    },
    variables: [
      // config/kustomization.yaml inserts the operator's list of allowed images between the single quotes of this
      // CEL string.
      { name: 'list', expression: `'${images}'` },
      { name: 'allowed', expression: allowedPrefixesExpression },
      { name: 'images', expression: imagesExpression(fields) },
      { name: 'refused', expression: rejectedFieldsExpression },
    ],
    validations: [{ expression: 'variables.refused.size() == 0', messageExpression: rejectionMessageExpression }],
  });
}

const allowedPrefixesExpression = "variables.list.split(',').map(prefix, prefix.trim()).filter(prefix, prefix != '')";

/** Returns a CEL expression that yields two maps, for the new and the old object. Each maps field paths to images. */
function imagesExpression(fields: readonly string[]): string {
  const entries = fields.map((field) => `  '${field}': it.?${field.replaceAll('.', '.?')}.orValue(''),`);
  return `[dyn(object), dyn(oldObject)].map(it, it == null ? {} : {\n${entries.join('\n')}\n})`;
}

/**
 * A CEL expression that lists the rejected image fields. A field is rejected if its image changed and matches no
 * allowed prefix.
 */
const rejectedFieldsExpression = `variables.images[0].filter(field,
  variables.images[0][field] != '' &&
  !(field in variables.images[1] && variables.images[1][field] == variables.images[0][field]) &&
  [variables.images[0][field]].map(image,
    image.matches('^(index[.])?docker[.]io/[^/]+$') ? 'docker.io/library/' + image.substring(image.indexOf('/') + 1) :
    image.startsWith('index.docker.io/') ? image.substring(6) :
    image.matches('^([^/]*[.:A-Z][^/]*|localhost)/') ? image :
    image.contains('/') ? 'docker.io/' + image : 'docker.io/library/' + image
  ).exists(image, !variables.allowed.exists(prefix,
    image == prefix || image.startsWith(prefix + '/') || image.startsWith(prefix + '@') ||
    image.startsWith(prefix + ':') && !image.substring(prefix.size()).contains('/')
  ))
)`;

const rejectionMessageExpression = `variables.refused.map(field, field + ' ' + variables.images[0][field]).join(', ') +
' must be an allowed image (allowed: ' + variables.allowed.join(', ') +
'). Use an allowed image, or ask the cluster administrator to add this image to the allowed images'`;

/** Returns the path of every image field in a CRD's spec, such as `spec.image` and `spec.keystone.image`. */
function imageFields({ properties = {} }: Wire<V1JSONSchemaProps>, path: string): string[] {
  return Object.entries(properties).flatMap(([name, schema]) =>
    name === 'image' && schema.type === 'string' ? `${path}.${name}` : imageFields(schema, `${path}.${name}`),
  );
}
