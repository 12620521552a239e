/** Checks whether the current user can install the operator in the cluster. */
import type { V1ValidatingAdmissionPolicy, V1ValidatingAdmissionPolicyBinding } from '@kubernetes/client-node';
import { ignoreApiError, isApiError } from '../../../../kube/errors.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import {
  apiVersionOf,
  Builtin,
  qualifiedResourceName,
  type ApiObject,
  type KubeObject,
  type ResourceType,
} from '../../../../kube/object.ts';
import type { CommandContext } from '../../command.ts';
import { failed, passed, unknown, warning, type Finding } from './result.ts';
import { deletionPolicyName, ENABLED_LABEL } from '../../../../machines/openstack/operator.ts';

/** The oldest supported minor version of Kubernetes 1. */
const minMinorVersion = 31;

export async function checkVersion({
  cli,
  kubectlFlags,
}: Pick<CommandContext, 'cli' | 'kubectlFlags'>): Promise<Finding[]> {
  const output = await cli.captureKubectl(['get', '--raw=/version', ...kubectlFlags]);
  const [, version, minor] = /"gitVersion": ?"(v1\.(\d+)\.[^"]*)"/.exec(output) ?? [];
  if (version === undefined)
    return [unknown(`kubectl returned no server version: ${output.trim()}`, "Check that 'kubectl version' works.")];
  if (Number(minor) >= minMinorVersion) return [passed(`Kubernetes ${version} is supported.`)];
  return [failed(`Kubernetes ${version} is not supported.`, `Upgrade the cluster to 1.${minMinorVersion} or later.`)];
}

const AccessReview: ResourceType<KubeObject & { status?: { allowed?: boolean } }> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  kind: 'SelfSubjectAccessReview',
  plural: 'selfsubjectaccessreviews',
  namespaced: false,
};

/** Returns true if the user may create a resource such as `deployments.apps`. No namespace means all namespaces. */
export async function isCreateAllowed(client: KubeClient, name: string, namespace?: string): Promise<boolean> {
  const [resource, ...group] = name.split('.');
  const spec = { resourceAttributes: { verb: 'create', group: group.join('.'), resource, namespace } };
  const review = { apiVersion: apiVersionOf(AccessReview), kind: AccessReview.kind, metadata: { name: '' }, spec };
  return (
    (await ignoreApiError(client.create(AccessReview, review, { dryRun: true }), 'NotFound'))?.status?.allowed === true
  );
}

/** The cluster-scoped resources of a default installation. */
const installedResources = [
  'customresourcedefinitions.apiextensions.k8s.io',
  'namespaces',
  'clusterroles.rbac.authorization.k8s.io',
  'clusterrolebindings.rbac.authorization.k8s.io',
  'validatingadmissionpolicies.admissionregistration.k8s.io',
  'validatingadmissionpolicybindings.admissionregistration.k8s.io',
];

/** Checks the permissions to create `types` in the namespace and, unless their CRDs exist, to install the operator. */
export async function checkPermissions(
  client: KubeClient,
  namespace: string,
  types: readonly ResourceType[],
): Promise<Finding[]> {
  const listDenied = async (names: readonly string[], scope?: string): Promise<string> => {
    const allowed = await Promise.all(names.map((name) => isCreateAllowed(client, name, scope)));
    return names.filter((_, index) => !allowed[index]).join(', ');
  };
  const deniedTypes = await listDenied(types.map(qualifiedResourceName), namespace);
  if (deniedTypes !== '')
    return [
      failed(
        `You cannot create ${deniedTypes} in Namespace/${namespace}.`,
        'Ask a cluster administrator for a Role with this permission.',
      ),
    ];
  const denied = await listDenied(installedResources);
  if (denied === '')
    return [passed('You can create the cluster-scoped objects of the operator, and its custom resources.')];
  const lists = await Promise.all(
    types.map((type) => ignoreApiError(client.list(type, { namespace, limit: 1 }), 'NotFound')),
  );
  if (!lists.includes(undefined)) return [passed('The CRDs are installed, and you can create the custom resources.')];
  return [
    failed(
      `The CRDs are not installed, and you cannot create ${denied}.`,
      'Ask a cluster administrator to install the operator, or only the CRDs for a namespace-scoped installation.',
    ),
  ];
}

/**
 * Checks that the operator may write to the namespace. Not every installation requires the label, so a dry run of a
 * custom resource decides if the label is missing.
 */
export async function checkNamespace(
  client: KubeClient,
  namespace: string,
  type: ResourceType,
  { apiVersion, kind, metadata, spec }: KubeObject,
): Promise<Finding[]> {
  const live = await ignoreApiError(client.get(Builtin.Namespace, { name: namespace }), 'NotFound');
  const enabled = passed(`Namespace/${namespace} is enabled for the operator.`);
  if (live?.metadata.labels?.[ENABLED_LABEL] === 'true') return [enabled];
  const remedy = `For a cluster-wide operator, run 'kubectl label --overwrite namespace ${namespace} ${ENABLED_LABEL}=true'.`;
  try {
    await client.create(
      type,
      { apiVersion, kind, metadata: { name: metadata.name, namespace }, spec },
      { dryRun: true },
    );
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists', 'NotFound', 'Forbidden', 'Invalid', 'BadRequest')) throw error;
    // The API server finds a name conflict only after admission.
    if (error.reason === 'AlreadyExists') return [enabled];
    // Only the text of a denial identifies the rule.
    const report = error.message.includes(ENABLED_LABEL) ? failed : warning;
    return [report(`Namespace/${namespace} does not have the label ${ENABLED_LABEL}=true.`, remedy)];
  }
  return [enabled];
}

const admissionApi = { group: 'admissionregistration.k8s.io', version: 'v1', namespaced: false };
export const AdmissionPolicy: ResourceType<ApiObject<'ValidatingAdmissionPolicy', V1ValidatingAdmissionPolicy>> = {
  ...admissionApi,
  kind: 'ValidatingAdmissionPolicy',
  plural: 'validatingadmissionpolicies',
};
export const AdmissionBinding: ResourceType<
  ApiObject<'ValidatingAdmissionPolicyBinding', V1ValidatingAdmissionPolicyBinding>
> = {
  ...admissionApi,
  kind: 'ValidatingAdmissionPolicyBinding',
  plural: 'validatingadmissionpolicybindings',
};

/** Checks that the policy that protects control planes from deletion is enforced. Reports nothing without their CRD. */
export async function checkDeletionProtection(
  client: KubeClient,
  namespace: string,
  controlPlaneType: ResourceType,
): Promise<Finding[]> {
  if ((await ignoreApiError(client.list(controlPlaneType, { namespace, limit: 1 }), 'NotFound')) === undefined)
    return [];
  const policies = await ignoreApiError(client.list(AdmissionPolicy), 'NotFound');
  const bindings = await ignoreApiError(client.list(AdmissionBinding), 'NotFound');
  // Kustomize can add a prefix or a suffix to the name.
  const names = policies?.items
    .map(({ metadata }) => metadata.name)
    .filter((name) => name.includes(deletionPolicyName));
  const isEnforced = bindings?.items.some(
    ({ spec }) => names?.includes(spec?.policyName ?? '') && spec?.validationActions?.includes('Deny'),
  );
  if (isEnforced) return [passed('An admission policy protects clouds with real compute nodes from deletion.')];
  return [
    warning(
      'No admission policy protects clouds with real compute nodes from deletion.',
      "As a cluster administrator, run 'kubectl apply -f config/admission/deletion.yaml'.",
    ),
  ];
}
