import type { V1JSONSchemaProps } from '@kubernetes/client-node';
import type { Wire } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { buildAdmissionPolicy } from './admission-policy.ts';
import { buildCrdSchema } from './crd.ts';

/** Matches the path of a string that names a Secret, such as `spec.database.secretName` or `spec.ldap[].caSecretName`. */
const secretFieldPattern = /secret(Name|Ref)?s?(\[\])?(\.name)?$/i;

/** Matches the fields beside a `secretName` that determine which server, option or component receives the Secret. */
const destinationFieldPattern = /^(urls?|endpoint|host|port|issuer|section|key|components|\w+URL)$/;

/**
 * The number of new references that one request can have checked by name. An authorization check costs 350,000 of the
 * 10,000,000 CEL cost units of a policy (k8s.io/apiserver, pkg/cel/library/cost.go). One expression can spend only
 * 1,000,000, so each reference has its own validation.
 */
export const maxCheckedReferences = 20;

const authorizerFor = (resource: string) => `authorizer.group('').resource('${resource}').namespace(request.namespace)`;
const secrets = authorizerFor('secrets');

/**
 * Builds a ValidatingAdmissionPolicy and its binding. They reject a custom resource that sets a field to a Secret that
 * the requesting user may not read, or that changes the address beside such a reference. Unchanged references are not
 * checked. `spec.storage.claimName` needs permission to change that PVC.
 */
export function buildSecretAdmissionPolicy(kinds: readonly KindDefinition[]): readonly object[] {
  const { group } = getOperatorOf(kinds);
  const name = `secret-references.${group}`;
  const referencesByKind = kinds.flatMap((kind) =>
    buildReferenceTerms(buildCrdSchema(kind).properties?.['spec'] ?? {}, 'it.spec', 'spec').map(
      (term) => `(request.kind.kind != '${kind.type.kind}' ? '' :\n${term})`,
    ),
  );
  const variables = [
    // Two lists of `FIELD=NAME[=DESTINATION]`, for the new and the old object.
    {
      name: 'references',
      expression: `[dyn(object), dyn(oldObject)].map(it, (it == null || !has(it.spec) ? '' :\n${referencesByKind.join(' +\n')}\n).split(' '))`,
    },
    {
      name: 'added',
      expression:
        "variables.references[0].filter(it, it != '' && !(it in variables.references[1])).map(it, it.split('='))",
    },
    {
      name: 'claims',
      expression: "[dyn(object), dyn(oldObject)].map(it, it == null ? '' : it.?spec.?storage.?claimName.orValue(''))",
    },
    // Message expressions cannot use the authorizer, so they must not depend on this variable.
    {
      name: 'countToCheck',
      expression: `variables.added.size() == 0 || ${secrets}.check('get').allowed() ? 0 : variables.added.size()`,
    },
  ];
  const validations = [
    ...Array.from({ length: maxCheckedReferences }, (_, index) => {
      const reference = `variables.added[${index}]`;
      return {
        expression: `variables.countToCheck <= ${index} || ${secrets}.name(${reference}[1]).check('get').allowed()`,
        messageExpression: `${reference}[0] + ' must name a Secret that you can read, also if only the server, the option or the target that receives it changes. Ask an administrator for permission to get Secret/' + ${reference}[1]`,
        reason: 'Forbidden',
      };
    }),
    {
      expression: `variables.countToCheck <= ${maxCheckedReferences}`,
      message: `spec must not gain more than ${maxCheckedReferences} Secret references at once, unless you can read all Secrets in the namespace. Split the change`,
      reason: 'Forbidden',
    },
    {
      expression: `variables.claims[0] == '' || variables.claims[0] == variables.claims[1] || ${authorizerFor('persistentvolumeclaims')}.name(variables.claims[0]).check('patch').allowed()`,
      messageExpression:
        "'spec.storage.claimName must name a PVC that you can change. Ask an administrator for permission to patch PersistentVolumeClaim/' + string(variables.claims[0])",
      reason: 'Forbidden',
    },
  ];
  const resourceRules = [
    { apiGroups: [group], apiVersions: ['*'], operations: ['CREATE', 'UPDATE'], resources: ['*'] },
  ];
  return buildAdmissionPolicy(name, {
    failurePolicy: 'Fail',
    matchConstraints: { resourceRules },
    variables,
    validations,
  });
}

/**
 * Returns a CEL expression that yields ` FIELD=NAME` for each Secret reference in `value`, or an empty list if the
 * schema has none. The expression builds a string, because CEL cannot flatten lists in Kubernetes 1.31. `pods` appends the
 * `targets` of an enclosing override, so that moving a Secret to other Pods counts as a new reference.
 */
function buildReferenceTerms(schema: Wire<V1JSONSchemaProps>, value: string, path: string, pods = ''): string[] {
  if (schema.type === 'string') return secretFieldPattern.test(path) ? [`' ${path}=' + ${value}${pods}`] : [];
  const elements: Wire<V1JSONSchemaProps> | undefined = schema.items ?? schema.additionalProperties;
  if (elements !== undefined) {
    const item = `item${path.split('[]').length}`;
    return buildReferenceTerms(elements, schema.type === 'array' ? item : `${value}[${item}]`, `${path}[]`, pods).map(
      (term) => `${value}.map(${item}, ${term}).join('')`,
    );
  }
  const receivers = pods + buildDestinationTerms(schema, value, /^targets$/);
  const terms = Object.entries(schema.properties ?? {}).flatMap(([key, property]) =>
    buildReferenceTerms(property, `${value}.${key}`, `${path}.${key}`, receivers).map(
      (term) =>
        `(has(${value}.${key}) ? ${term}${key === 'secretName' ? buildDestinationTerms(schema, value) : ''} : '')`,
    ),
  );
  return terms.length === 0 ? [] : [terms.join(' +\n')];
}

/** Returns CEL terms that append `=VALUE` for each destination field of `value`. They add no space. */
function buildDestinationTerms(
  { properties = {} }: Wire<V1JSONSchemaProps>,
  value: string,
  pattern = destinationFieldPattern,
): string {
  return Object.entries(properties)
    .filter(([key]) => pattern.test(key))
    .map(([key, { type }]) => {
      const field = `${value}.${key}`;
      const text = type === 'array' ? `${field}.join(',')` : `string(${field})`;
      return ` + '=' + (has(${field}) ? ${text}.replace(' ', '%20') : '')`;
    })
    .join('');
}
