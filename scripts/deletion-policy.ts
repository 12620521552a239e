import { Builtin } from '../src/kube/object.ts';
import type { KindDefinition } from '../src/machines/engine/kind.ts';
import type { ComponentSection } from '../src/machines/kinds/control-plane/spec.ts';
import { Annotation, deletionPolicyName as name } from '../src/machines/openstack/operator.ts';

/**
 * Builds a ValidatingAdmissionPolicy and its binding. They reject the deletion of a control plane with real compute
 * nodes, and of its namespace, PVCs and irreplaceable Secrets (ADR 100). The API server evaluates the policy once for
 * each control plane in the namespace of the request.
 */
export function buildDeletionAdmissionPolicy(
  { type, operator }: KindDefinition,
  components: readonly ComponentSection[],
): readonly object[] {
  /** Returns a CEL list of the terms of all components that the control plane deploys. */
  const listForComponents = (getTerms: (component: ComponentSection) => readonly string[]): string =>
    components
      .flatMap((component) => {
        const terms = getTerms(component);
        const list = `[${terms.join(', ')}]`;
        if (terms.length === 0) return [];
        return component.isOptional ? `(has(variables.cloud.spec.${component.section}) ? ${list} : [])` : list;
      })
      .join('\n+ ');
  const isProtected = (object: string): string =>
    `!has(${object}.metadata.deletionTimestamp) && ${object}.metadata.?annotations['${Annotation.allowDeletion}'].orValue('') != ${object}.metadata.uid`;
  const unlockCommand = (resource: string, object: string): string =>
    `'kubectl annotate --overwrite -n ' + variables.cloud.metadata.namespace + ' ' + ${resource} + '/' + ${object}.metadata.name + ' ${Annotation.allowDeletion}=' + ${object}.metadata.uid`;
  const cloudLabel = `'${type.kind}/' + variables.name`;

  const variables = {
    resource: 'request.resource.resource',
    target: 'dyn(oldObject)',
    // `params` comes from a cache, which can lack an annotation that was just added.
    cloud: `variables.resource == '${type.plural}' ? variables.target : dyn(params)`,
    name: 'string(variables.cloud.metadata.name)',
    isLocked: `variables.cloud.spec.?nova.?virtType.orValue('') != 'fake' && ${isProtected('variables.cloud')}`,
    volumeOwners: listForComponents(({ kind, id }) =>
      kind.managedResources.some((managed) => managed.type === Builtin.PersistentVolumeClaim)
        ? [`'${kind.type.kind}/' + variables.name + '-${id}'`]
        : [],
    ),
    keySecrets: listForComponents(({ kind, id }) =>
      kind.managedResources.flatMap((managed) =>
        managed.isIrreplaceable ? `variables.name + '-${id}-${managed.id}'` : [],
      ),
    ),
    isData:
      "variables.resource == 'secrets' ? variables.target.metadata.name in variables.keySecrets\n" +
      `: variables.resource == 'persistentvolumeclaims' && variables.target.metadata.?annotations['${Annotation.owner}'].orValue('') in variables.volumeOwners`,
    // A namespace that is already being deleted must be able to finish.
    isTerminating:
      "variables.resource == 'namespaces' ? has(variables.target.metadata.deletionTimestamp) : namespaceObject.status.phase == 'Terminating'",
  };
  const validations = [
    {
      expression: `!(variables.resource in ['namespaces', '${type.plural}'] && variables.isLocked) || variables.isTerminating`,
      messageExpression: [
        cloudLabel,
        `' is protected from deletion, because its instances would lose their network. To review and delete the cloud, run: ${operator.plugin} teardown -n '`,
        "variables.cloud.metadata.namespace + '. To only unlock it, run: '",
        unlockCommand(`'${type.kind.toLowerCase()}'`, 'variables.cloud'),
      ].join(' + '),
      reason: 'Forbidden',
    },
    {
      expression: `!(variables.isData && variables.isLocked && ${isProtected('variables.target')}) || variables.isTerminating`,
      messageExpression: [
        "'this object is protected from deletion, because it holds data or keys of '",
        cloudLabel,
        "'. To allow the deletion of only this object, run: '",
        unlockCommand('variables.resource', 'variables.target'),
      ].join(' + '),
      reason: 'Forbidden',
    },
  ];
  const deletionsOf = (group: string, resources: readonly string[]) => ({
    apiGroups: [group],
    apiVersions: ['*'],
    operations: ['DELETE'],
    resources,
  });
  const apiVersion = 'admissionregistration.k8s.io/v1';
  return [
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name },
      spec: {
        // With `Fail`, a missing CRD would block the deletion of every namespace, Secret and PVC in the cluster.
        failurePolicy: 'Ignore',
        paramKind: { apiVersion: `${type.group}/${type.version}`, kind: type.kind },
        matchConstraints: {
          resourceRules: [
            deletionsOf(type.group, [type.plural]),
            deletionsOf('', ['namespaces', 'persistentvolumeclaims', 'secrets']),
          ],
        },
        matchConditions: [
          {
            name: 'is-not-operator',
            expression:
              `!(request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*${operator.name}[^:]*$')\n` +
              `&& authorizer.group('${type.group}').resource('keystones').subresource('status').namespace(request.namespace).check('update').allowed())`,
          },
        ],
        variables: Object.entries(variables).map(([key, expression]) => ({ name: key, expression })),
        validations,
      },
    },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name },
      spec: {
        policyName: name,
        paramRef: { selector: {}, parameterNotFoundAction: 'Allow' },
        validationActions: ['Deny'],
      },
    },
  ];
}
