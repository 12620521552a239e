import { buildAdmissionPolicy } from '../src/tools/codegen/admission-policy.ts';
import { Builtin } from '../src/kube/object.ts';
import type { KindDefinition } from '../src/machines/engine/kind.ts';
import type { ComponentSection } from '../src/machines/openstack/kinds/control-plane/spec.ts';
import { nova } from '../src/machines/openstack/kinds/nova/index.ts';
import { Annotation, deletionPolicyName } from '../src/machines/openstack/operator.ts';

/** A kind whose resources stand for a cloud. The strings are CEL expressions, which can read `variables.cloud`. */
interface CloudKind {
  readonly kind: KindDefinition;
  /** Returns the `virtType` of a resource of this kind. */
  readonly getVirtType: (cloud: string) => string;
  /** True if another policy protects the resource. */
  readonly isComponent?: string;
  /** The custom resources whose data and Pods are protected with the cloud. */
  readonly members: readonly { readonly kind: KindDefinition; readonly name: string; readonly exists?: string }[];
}

const spec = 'variables.cloud.spec';

/** Builds the policies that protect a control plane, and a Nova without one, if they have real compute nodes (ADR 15). */
export function buildDeletionAdmissionPolicies(
  controlPlane: KindDefinition,
  components: readonly ComponentSection[],
): readonly object[] {
  return [
    ...buildDeletionPolicy(deletionPolicyName, {
      kind: controlPlane,
      getVirtType: (cloud) => `${cloud}.spec.?nova.?virtType.orValue('')`,
      members: components.map(({ kind, id, section, isOptional }) => ({
        kind,
        name: `variables.name + '-${id}'`,
        ...(isOptional && { exists: `has(${spec}.${section})` }),
      })),
    }),
    ...buildDeletionPolicy(`nova-protection.${nova.type.group}`, {
      kind: nova,
      getVirtType: (cloud) => `${cloud}.spec.virtType`,
      isComponent: `variables.cloud.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == '${controlPlane.type.kind}')`,
      members: components
        .filter(({ id }) => `${id}Ref` in nova.declaration.spec.shape)
        .map(({ kind, id }) => ({ kind, name: `string(${spec}.${id}Ref)`, exists: `has(${spec}.${id}Ref)` })),
    }),
  ];
}

/**
 * Rejects the deletion of a cloud, and of its namespace, PVCs and irreplaceable Secrets. It rejects the deletion of a
 * member only in the foreground, because the operator keeps its Pods otherwise. Also rejects a change to the fake
 * driver, which would remove the compute nodes and end the protection. The API server evaluates the policy once for
 * each cloud in the namespace of the request.
 */
function buildDeletionPolicy(name: string, { kind: { type, operator }, getVirtType, isComponent, members }: CloudKind) {
  const needsProtection = `${getVirtType('variables.cloud')} != 'fake'${isComponent ? ` && !${isComponent}` : ''}`;
  /** Returns a CEL list of the terms of all members that exist. */
  const listForMembers = (getTerms: (kind: KindDefinition, member: string) => readonly string[]): string =>
    members
      .flatMap((member) => {
        const terms = getTerms(member.kind, member.name);
        const list = `[${terms.join(', ')}]`;
        if (terms.length === 0) return [];
        return member.exists === undefined ? list : `(${member.exists} ? ${list} : [])`;
      })
      .join('\n+ ');
  const lacksUnlock = (object: string): string =>
    `${object}.metadata.?annotations['${Annotation.allowDeletion}'].orValue('') != ${object}.metadata.uid`;
  const isProtected = (object: string): string =>
    `!has(${object}.metadata.deletionTimestamp) && ${lacksUnlock(object)}`;
  const unlockCommand = (resource: string, object: string): string =>
    `'kubectl annotate --overwrite -n ' + variables.cloud.metadata.namespace + ' ' + ${resource} + '/' + ${object}.metadata.name + ' ${Annotation.allowDeletion}=' + ${object}.metadata.uid`;
  const cloudLabel = `'${type.kind}/' + variables.name`;

  const variables = {
    resource: 'request.resource.resource',
    target: 'dyn(oldObject)',
    // `params` comes from a cache, which can lack an annotation that was just added.
    cloud: `variables.resource == '${type.plural}' ? variables.target : dyn(params)`,
    name: 'string(variables.cloud.metadata.name)',
    isLocked: `${needsProtection} && ${isProtected('variables.cloud')}`,
    volumeOwners: listForMembers((kind, member) =>
      kind.managedResources.some((managed) => managed.type === Builtin.PersistentVolumeClaim)
        ? [`'${kind.type.kind}/' + ${member}`]
        : [],
    ),
    keySecrets: listForMembers((kind, member) =>
      kind.managedResources.flatMap((managed) => (managed.isIrreplaceable ? `${member} + '-${managed.id}'` : [])),
    ),
    isData:
      "variables.resource == 'secrets' ? variables.target.metadata.name in variables.keySecrets\n" +
      `: variables.resource == 'persistentvolumeclaims' && variables.target.metadata.?annotations['${Annotation.owner}'].orValue('') in variables.volumeOwners`,
    members: listForMembers((kind, member) => [`'${kind.type.plural}/' + ${member}`]),
    stopsMember:
      "request.operation == 'DELETE' && request.options.?propagationPolicy.orValue('') == 'Foreground'\n" +
      "&& variables.resource + '/' + variables.target.metadata.name in variables.members",
    // A namespace that is already being deleted must be able to finish.
    isTerminating:
      "variables.resource == 'namespaces' ? has(variables.target.metadata.deletionTimestamp) : namespaceObject.status.phase == 'Terminating'",
  };
  const validations = [
    {
      expression: `!(request.operation == 'DELETE' && variables.resource in ['namespaces', '${type.plural}'] && variables.isLocked) || variables.isTerminating`,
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
    {
      expression: `!(variables.stopsMember && variables.isLocked && ${lacksUnlock('variables.target')}) || variables.isTerminating`,
      messageExpression: [
        "'this resource is protected from deletion in the foreground, because that stops Pods of '",
        cloudLabel,
        "'. Omit --cascade=foreground to keep the Pods. To allow the deletion of only this resource, run: '",
        unlockCommand('variables.resource', 'variables.target'),
      ].join(' + '),
      reason: 'Forbidden',
    },
    {
      expression: `request.operation != 'UPDATE' || !variables.isLocked || ${getVirtType('dyn(object)')} != 'fake'`,
      messageExpression: [
        "'virtType must not change to fake, because that removes all compute nodes from '",
        cloudLabel,
        "'. If you intend this, first unlock the cloud. To do so, run: '",
        unlockCommand(`'${type.kind.toLowerCase()}'`, 'variables.cloud'),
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
  return buildAdmissionPolicy(
    name,
    {
      // With `Fail`, a missing CRD would block the deletion of every namespace, Secret and PVC in the cluster.
      failurePolicy: 'Ignore',
      paramKind: { apiVersion: `${type.group}/${type.version}`, kind: type.kind },
      matchConstraints: {
        resourceRules: [
          { ...deletionsOf(type.group, [type.plural]), operations: ['DELETE', 'UPDATE'] },
          deletionsOf(
            type.group,
            members.map(({ kind }) => kind.type.plural),
          ),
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
    { paramRef: { selector: {}, parameterNotFoundAction: 'Allow' } },
  );
}
