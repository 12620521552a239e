/** Builds the objects that install an operator that was built with the library. */
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { buildCrd } from './crd.ts';
import { buildPlannerRoles, buildRbacRules, operatorNamespaceRules, type PolicyRule } from './rbac.ts';

export interface ManifestOptions {
  /** An image whose entry point calls `runCli`. Without it, there is no Deployment, for an operator that runs elsewhere. */
  readonly image?: string | undefined;
  /** The namespace of the operator. Defaults to the name of the operator. */
  readonly namespace?: string | undefined;
}

/** Returns the CRDs, the Namespace, the RBAC objects and the Deployment of an operator that manages all namespaces. */
export function buildManifests(kinds: readonly KindDefinition[], options: ManifestOptions = {}): KubeObject[] {
  const operator = getOperatorOf(kinds);
  const { name, group } = operator;
  const { image, namespace = name } = options;
  const { namespaced, clusterScoped } = buildRbacRules(kinds);
  const rbac = 'rbac.authorization.k8s.io';
  const grant = (kind: 'Role' | 'ClusterRole', rules: readonly PolicyRule[]): KubeObject[] => {
    const common = { apiVersion: `${rbac}/v1`, metadata: kind === 'Role' ? { name, namespace } : { name } };
    const subjects = [{ kind: 'ServiceAccount', name, namespace }];
    return [
      { ...common, kind, rules },
      { ...common, kind: `${kind}Binding`, roleRef: { apiGroup: rbac, kind, name }, subjects },
    ];
  };
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  return [
    ...kinds.map(buildCrd),
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    ...grant('ClusterRole', [...namespaced, ...clusterScoped]),
    ...grant('Role', operatorNamespaceRules(operator)),
    // The command `ui` signs in with the role `view`.
    {
      apiVersion: `${rbac}/v1`,
      kind: 'ClusterRole',
      metadata: { name: `${name}-viewer`, labels: { [`${rbac}/aggregate-to-view`]: 'true' } },
      rules: [{ apiGroups: [group], resources: kinds.map(({ type }) => type.plural), verbs: ['get', 'list', 'watch'] }],
    },
    ...buildPlannerRoles(operator, namespace),
    ...(image === undefined ? [] : [buildDeployment(name, namespace, image)]),
  ];
}

function buildDeployment(name: string, namespace: string, image: string): KubeObject {
  const labels = { 'app.kubernetes.io/name': name };
  const probe = (path: string) => ({ httpGet: { path, port: 'http' }, timeoutSeconds: 10 });
  const container = {
    name: 'operator',
    image,
    args: ['run', '--http-host=0.0.0.0', '--web-port=8081'],
    ports: [{ name: 'http', containerPort: 8080 }],
    startupProbe: { ...probe('/healthz'), periodSeconds: 1, failureThreshold: 300 },
    livenessProbe: { ...probe('/healthz'), failureThreshold: 9 },
    readinessProbe: probe('/readyz'),
    resources: { requests: { cpu: '50m', memory: '256Mi' }, limits: { memory: '768Mi' } },
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
  };
  const pod = {
    serviceAccountName: name,
    enableServiceLinks: false,
    securityContext: { runAsNonRoot: true, runAsUser: 65_532, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace, labels },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  };
}
