import * as z from 'zod';
import { imagePinsField } from '../pods/image-tags.ts';
import { apiWorkersField } from './api-workers.ts';
import { availabilityField } from './availability.ts';
import type { CelValidationRule } from '../../engine/kind.ts';
import { supportedReleases, defaultRelease } from '../upgrade/releases.ts';
import { apiTlsField } from '../tls/tls-spec.ts';
import {
  objectNameField,
  celValidations,
  isQuantityExpression,
  labelNameField,
  patternStringField,
  quantitySchema,
  secretNameField,
  withoutCelRules,
  withQuantityText,
} from '../../resources/field-validation.ts';
import { networkPolicyField } from '../../resources/network/network-policy.ts';
import { scratchSizeField } from '../../resources/pods/scratch-volumes.ts';
import { httpProxyField } from '../../resources/network/http-proxy.ts';

/** Spec fields that several kinds share. Every leaf field has a size or range limit. */

export type { TlsSpec } from '../tls/tls-spec.ts';
import { logFormatField } from './logging.ts';
import { immutableField, type ProtectedField } from '../../engine/protected-field.ts';
import { toStoredMilliValue, type Quantity } from '../../../kube/quantity.ts';
export { objectNameField, celValidations, patternStringField, apiTlsField };

/** Extended resources are omitted, because a device plugin would give the containers access to devices of the host. */
const resourceNames = ['cpu', 'memory', 'ephemeral-storage'] as const;

/** A map takes less space in a CRD than an object with one field for each resource. */
const resourceAmounts = z
  .partialRecord(z.enum(resourceNames), quantitySchema('the amount must be a quantity, such as 500m or 2Gi'))
  .optional()
  .meta({
    maxProperties: resourceNames.length,
    ...celValidations(
      {
        rule: `self.all(k, k in ['${resourceNames.join("', '")}'])`,
        message: 'each key must be cpu, memory or ephemeral-storage',
      },
      {
        rule: `!has(self.cpu) || ${isQuantityExpression('self.cpu', "q.compareTo(quantity('0')) >= 0 && q.compareTo(quantity('10k')) < 0")}`,
        message: 'cpu must be a number of cores from 0 to less than 10000, such as 2, "0.5" or "500m"',
      },
      {
        rule: `self.all(k, k == 'cpu' || ${isQuantityExpression('self[k]', "q.compareTo(quantity('1Mi')) >= 0 || q.compareTo(quantity('0')) == 0")})`,
        message: 'memory and ephemeral-storage must be 0 or at least 1Mi. Include a unit, such as 2Gi',
      },
    ),
  });

const labelValueMessage =
  'a label value must contain only letters, digits, hyphens, underscores and dots, and must start and end with a letter or digit';
const labelValue = patternStringField(63, /^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$/, labelValueMessage);

// The format of a label key. Kubernetes allows a 253-character prefix, a slash and a 63-character name. The schema
// limits the whole key to 253 characters, so this pattern need not limit the prefix.
const labelKeyPattern =
  /^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const labelKeyMessage = 'each key must be a valid Kubernetes label or annotation key, such as disk or example.com/disk';
const labelKey = patternStringField(253, labelKeyPattern, labelKeyMessage);

/** Unlike a label key, an annotation key can have uppercase letters in its prefix. */
const annotationKeyPattern = new RegExp(labelKeyPattern.source.replaceAll(/(\[-?)a-z/g, '$1A-Za-z'));
const annotationKey = patternStringField(253, annotationKeyPattern, labelKeyMessage);
/** Kubernetes limits all annotations of an object to 256 KiB in total. */
const annotationValue = z.string().max(8192);

/** The `loadBalancerClass` of a Service, which has the format of a label key. */
export const loadBalancerClassField = patternStringField(
  253,
  labelKeyPattern,
  'the class must be a name with an optional domain prefix, such as io.cilium/l2-announcer',
).optional();

export const imageField = patternStringField(
  255,
  /^([a-zA-Z0-9]([-a-zA-Z0-9.]*[a-zA-Z0-9])?(:[0-9]{1,5})?\/)?[a-z0-9]+((\.|__?|-+)[a-z0-9]+)*(\/[a-z0-9]+((\.|__?|-+)[a-z0-9]+)*)*(:[A-Za-z0-9_][-A-Za-z0-9_.]{0,127})?(@sha256:[0-9a-f]{64})?$/,
  'image must have the form [registry/]name[:tag][@sha256:digest], such as quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble',
)
  .optional()
  .describe(
    "Container image under the operator's --image-prefix or --allowed-images. Defaults to the Kolla image of the release.",
  );

/** Rejects tolerations that the API server would later reject in a Pod. */
const tolerationRules: readonly CelValidationRule[] = [
  {
    rule: "!has(self.operator) || self.operator != 'Exists' || !has(self.value) || self.value == ''",
    message: 'value must be empty when the toleration operator is Exists. Remove value, or set operator to Equal',
  },
  {
    rule: "(has(self.key) && self.key != '') || (has(self.operator) && self.operator == 'Exists')",
    message:
      'operator must be Exists when a toleration has no key. Set key, or set operator to Exists to tolerate all taints',
  },
  {
    rule: "!has(self.tolerationSeconds) || (has(self.effect) && self.effect == 'NoExecute')",
    message:
      'tolerationSeconds must not be set unless effect is NoExecute. Set effect to NoExecute, or remove tolerationSeconds',
  },
];

const keyFormatRule = (pattern = labelKeyPattern): CelValidationRule => ({
  rule: `self.all(key, key.size() <= 253 && key.matches(r'${pattern.source}'))`,
  message: labelKeyMessage,
});

const labelRequirement = z
  .strictObject({
    key: labelKey.describe('Key of the label.'),
    operator: z
      .enum(['In', 'NotIn', 'Exists', 'DoesNotExist'])
      .describe('Test for the label. NotIn also matches if the label does not exist.'),
    values: z
      .array(withoutCelRules(labelValue))
      .max(128)
      .optional()
      .describe('Label values for the operators In and NotIn.'),
  })
  .meta(
    celValidations({
      rule: "(self.operator in ['In', 'NotIn']) == (has(self.values) && self.values.size() > 0)",
      message:
        'values must list at least one value for the operators In and NotIn, and none for Exists and DoesNotExist',
    }),
  );

/**
 * A Kubernetes label selector. It must not be empty, because the API server can prune misspelled fields, and the result
 * would match everything. The size limits keep the CEL rules within the API server's cost budget.
 */
export const labelSelectorField = z
  .strictObject({
    matchLabels: z
      .record(labelKey, labelValue)
      .optional()
      .meta({ maxProperties: 8, ...celValidations(keyFormatRule()) })
      .describe('Labels that must all have the given values.'),
    matchExpressions: z
      .array(labelRequirement)
      .max(4)
      .optional()
      .describe('Requirements that must all be met, in addition to matchLabels.'),
  })
  .meta({
    'x-kubernetes-map-type': 'atomic',
    ...celValidations({
      rule: '(has(self.matchLabels) && self.matchLabels.size() > 0) || (has(self.matchExpressions) && self.matchExpressions.size() > 0)',
      message: 'selector must have at least one entry in matchLabels or matchExpressions',
    }),
  });

/** A map of user-provided annotations that the operator sets on an object for other controllers. */
export const annotationsField = z
  .record(annotationKey, annotationValue)
  .optional()
  .meta({ maxProperties: 32, ...celValidations(keyFormatRule(annotationKeyPattern)) });

/** Rejects user-provided labels that would override those that selectors, NetworkPolicies and controllers rely on. */
const reservedLabelsRule: CelValidationRule = {
  rule: "!self.exists(k, k.matches('^((openstack.k8s|(apps|batch|service|statefulset).kubernetes).io/|(app.kubernetes.io/(name|instance|component|managed-by)|velero.io/exclude-from-backup|pod-template-(hash|generation)|controller-(uid|revision-hash)|job-name)$)'))",
  message: 'keys must not be labels that the operator or Kubernetes sets, such as app.kubernetes.io/name',
};

/** Rejects the operator's own annotations, and annotations that change the AppArmor or seccomp profile of a Pod. */
const reservedAnnotationsRule: CelValidationRule = {
  rule: "!self.exists(k, k.matches('^openstack.k8s.io/|security.(alpha|beta).kubernetes.io/'))",
  message: 'keys must not start with openstack.k8s.io/ or select a security profile',
};

/**
 * Returns the schemas of additional labels and annotations. If `checkedBy` is `operator`, a malformed key or value is
 * reported in the status instead of being rejected by the API server. Components such as Nova use this mode.
 * Repeating the format rules in the CRD of every component would add 12 KiB to the Helm release Secret, which is
 * limited to 1 MiB.
 */
export function extraMetadataFields(checkedBy: 'apiServer' | 'operator') {
  const isStrict = checkedBy === 'apiServer';
  const field = (keyPattern: RegExp, value: z.ZodString, reservedKeysRule: CelValidationRule) =>
    z
      .record(z.string(), value)
      .refine((map) => Object.keys(map).every((key) => key.length <= 253 && keyPattern.test(key)), labelKeyMessage)
      .optional()
      .meta({
        maxProperties: 16,
        ...celValidations(...(isStrict ? [keyFormatRule(keyPattern)] : []), reservedKeysRule),
      });
  const lateCheckedValue = z
    .string()
    .max(63)
    .refine((value) => labelValue.safeParse(value).success, labelValueMessage);
  return {
    labels: field(labelKeyPattern, isStrict ? labelValue : lateCheckedValue, reservedLabelsRule),
    annotations: field(annotationKeyPattern, annotationValue, reservedAnnotationsRule),
  };
}

const componentMetadata = extraMetadataFields('operator');

export const serviceMetadataFields = {
  serviceLabels: componentMetadata.labels.describe('Additional labels of the Services.'),
  serviceAnnotations: componentMetadata.annotations.describe('Additional annotations of the Services.'),
};

const placementFields = {
  resources: z
    .strictObject({
      requests: resourceAmounts.describe('Reserved amounts of cpu, memory and ephemeral-storage.'),
      limits: resourceAmounts.describe('Maximum amounts of the same resources.'),
    })
    .optional()
    .meta(
      celValidations({
        rule: `!has(self.requests) || !has(self.limits) || self.requests.all(k, !(k in self.limits) || ${atMostExpression('self.requests[k]', 'self.limits[k]')})`,
        message: 'each entry of requests must not exceed the same entry of limits',
      }),
    )
    .describe('Requests and limits of each container. Defaults to requests and no limits.'),
  nodeSelector: z
    .record(labelKey, labelValue)
    .optional()
    .meta({ maxProperties: 16, ...celValidations(keyFormatRule()) })
    .describe('Labels that a node must have to run the Pods. Does not apply to node agents, such as nova-compute.'),
  tolerations: z
    .array(
      z
        .strictObject({
          key: patternStringField(253, new RegExp(`^$|${labelKeyPattern.source}`), labelKeyMessage)
            .optional()
            .describe(
              'Taint key that the toleration matches. To match all taints, omit the key and set the `operator` field to Exists.',
            ),
          operator: z
            .enum(['Exists', 'Equal', ''])
            .optional()
            .describe(
              'How the toleration is compared with a taint. Equal matches only a taint with the same value. Exists matches a taint with any value. Defaults to Equal.',
            ),
          value: labelValue
            .optional()
            .describe('Taint value that the toleration matches. Must be empty if the `operator` field is Exists.'),
          effect: z
            .enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute', ''])
            .optional()
            .describe('Taint effect that the toleration matches. If omitted, the toleration matches all effects.'),
          tolerationSeconds: z
            .int()
            .min(0)
            .max(1_000_000)
            .optional()
            .describe(
              'Number of seconds that a Pod stays on a node after a matching NoExecute taint is added. If omitted, the Pod is not evicted.',
            ),
        })
        .meta(celValidations(...tolerationRules)),
    )
    .max(16)
    .optional()
    .describe('Tolerations that allow the Pods to run on nodes with matching taints.'),
  priorityClassName: objectNameField('a PriorityClass')
    .optional()
    .describe(
      'Name of the PriorityClass for the Pods of this custom resource. DaemonSet Pods, such as nova-compute, use nodePriorityClassName instead.',
    ),
  topologyKey: labelKey
    .optional()
    .describe(
      'Node label that identifies a failure domain, such as topology.kubernetes.io/zone. Replicas are spread across failure domains as well as across nodes.',
    ),
};

const envNamePattern = /^[A-Za-z_][A-Za-z0-9_]{0,62}$/;
const envNameMessage = 'each key must be the name of an environment variable, such as TZ';

const fileSourceField = z
  .strictObject({
    secretName: secretNameField().optional().describe('Name of a Secret to mount at /etc/overrides/secrets/NAME.'),
    configMapName: objectNameField('a ConfigMap')
      .optional()
      .describe('Name of a ConfigMap to mount at /etc/overrides/configmaps/NAME.'),
  })
  .meta(
    celValidations({
      rule: 'has(self.secretName) != has(self.configMapName)',
      message: 'exactly one of secretName and configMapName must be set',
    }),
  );

/**
 * Returns the schema of `spec.overrides`. `target` has the format of one target, and `fields` are added to each entry.
 * The operator checks that a target exists, because the CRD would have to list every workload and Job.
 */
export function overridesField<Fields extends z.ZodRawShape>(
  target: { readonly pattern: RegExp; readonly form: string; readonly description: string },
  fields: Fields,
) {
  const entry = z.strictObject({
    targets: z
      .array(patternStringField(128, target.pattern, `a target must have the form ${target.form}`))
      .min(1)
      .max(16)
      .optional()
      .describe(
        `Pods or containers to which the entry applies, each in the form ${target.form}. ${target.description}`,
      ),
    resources: placementFields.resources.describe(
      'Resources of each container. Each resource that is named here loses its previous request and limit.',
    ),
    nodeSelector: placementFields.nodeSelector.describe('Node selector that replaces that of the Pods.'),
    tolerations: placementFields.tolerations.describe('Additional tolerations of the Pods.'),
    priorityClassName: placementFields.priorityClassName.describe('Name of the PriorityClass for the Pods.'),
    topologyKey: placementFields.topologyKey,
    env: z
      .record(z.string().regex(envNamePattern, envNameMessage), z.string().max(1024))
      .optional()
      .meta({
        maxProperties: 16,
        ...celValidations({ rule: `self.all(k, k.matches('${envNamePattern.source}'))`, message: envNameMessage }),
      })
      .describe("Environment variables, with literal values. Each name must be in the operator's flag --allowed-env."),
    files: z
      .array(fileSourceField)
      .max(8)
      .optional()
      .describe('Secrets and ConfigMaps whose keys become read-only files. A change of a file restarts the Pods.'),
    ...fields,
  });
  return z
    .array(entry)
    .max(32)
    .optional()
    .describe(
      'Settings for selected Pods and containers. They take precedence over the other fields. If entries conflict, the more specific target wins, and then the later entry.',
    );
}

/** Spec fields for the resources, the scheduling and the metadata of Pods. Their kind needs `defineKindWithOverrides`. */
export const schedulingFields = {
  ...placementFields,
  overrides: overridesField(
    {
      pattern: /^[-a-z0-9]+(\/[-a-z0-9]+)?$/,
      form: 'COMPONENT[/CONTAINER]',
      description:
        'COMPONENT is the label app.kubernetes.io/component of a workload or Job, such as api. Defaults to all Pods.',
    },
    {},
  ),
  podLabels: componentMetadata.labels.describe('Additional labels of the Pods. A change restarts the Pods.'),
  podAnnotations: componentMetadata.annotations.describe(
    'Additional annotations of the Pods. A change restarts the Pods.',
  ),
};

/**
 * Returns a CEL expression that checks `lower <= upper` for two quantities. An invalid quantity passes this check,
 * because the field's own rule reports it.
 */
function atMostExpression(lower: string, upper: string): string {
  const comparison = '!isQuantity(a) || !isQuantity(b) || quantity(a).compareTo(quantity(b)) <= 0';
  return withQuantityText(lower, 'a', withQuantityText(upper, 'b', comparison));
}

export function replicasField(max = 32) {
  return z
    .int()
    .min(0)
    .max(max)
    .default(1)
    .describe('Number of Pods. Set to 0 to stop the service and keep its data. Defaults to 1.');
}

export const spreadField = z
  .enum(['Required', 'Preferred'])
  .optional()
  .describe(
    'Pod anti-affinity of the replicas: Required or Preferred. The value Required schedules each Pod on a different node. The value Preferred allows Pods to share a node if there are too few nodes. Defaults to Required.',
  );

export const deletionPolicyField = z
  .enum(['Retain', 'Delete'])
  .default('Retain')
  .describe(
    'Whether volumes, databases, passwords and keys are kept when this custom resource is deleted. Retain keeps them. Delete removes them permanently. Defaults to Retain.',
  );

/** Protects a field that uses `storageField`: the size cannot shrink, and the StorageClass cannot change. */
export function protectStorage(field: string): readonly ProtectedField[] {
  const sizeOf = (size: unknown): bigint => toStoredMilliValue(size as Quantity) ?? 0n;
  return [
    {
      path: `${field}.size`,
      rule: atMostExpression(`oldSelf.${field}.size`, `self.${field}.size`),
      message: `${field}.size must not be decreased. Specify the current size or a larger one`,
      allows: (before, after) => sizeOf(before) <= sizeOf(after),
    },
    immutableField(
      `${field}.storageClassName`,
      `${field}.storageClassName must not be changed. To use a different StorageClass, create a new resource and migrate the data`,
    ),
  ];
}

/** Protects a field that uses `shareableStorageField`. An omitted access mode equals ReadWriteOnce. */
export function protectShareableStorage(field: string): readonly ProtectedField[] {
  const path = `${field}.accessMode`;
  const isShared = (spec: string): string => `(has(${spec}.${path}) && ${spec}.${path} == 'ReadWriteMany')`;
  return [
    ...protectStorage(field),
    {
      path,
      rule: `${isShared('self')} == ${isShared('oldSelf')}`,
      message: `${path} must not be changed. To use a different access mode, create a new resource and migrate the data`,
      allows: (before, after) => (before === 'ReadWriteMany') === (after === 'ReadWriteMany'),
    },
  ];
}

/**
 * The schema of `spec.release`. Only the CRD restricts its values, so that the operator can parse a stored spec with an
 * unsupported release. The operator then reports the problem and leaves the workloads unchanged.
 */
export const releaseField = z
  .string()
  .meta({ enum: Object.keys(supportedReleases) })
  .optional()
  .describe(
    `OpenStack release that selects the container images. If omitted, an existing custom resource keeps its current release, and a new one uses the operator's default release (${defaultRelease} unless the operator runs with the --release flag).`,
  );

/** CEL rules for every kind that has both `spec.release` and `spec.image`. */
export const releaseMatchesImageRules: readonly CelValidationRule[] = [
  {
    rule: "!has(self.release) || !has(self.image) || !self.image.matches(':[0-9]{4}[.][0-9]([^0-9/][^/]*)?$') || self.image.contains(':' + self.release)",
    message: 'release must match the OpenStack release in the tag of image. Change one of them, or remove release',
  },
];

/** Returns the schema of a field that names another custom resource in the same namespace. */
export function dependencyRefField(kind: string, defaultName: string) {
  return labelNameField(32, `the ${kind} name`, defaultName)
    .default(defaultName)
    .describe(`Name of the ${kind} resource to use, in the same namespace. Defaults to ${defaultName}.`);
}

const databaseCredentialsField = z
  .strictObject({
    secretName: secretNameField()
      .optional()
      .describe(
        'Name of a Secret with the password of the database user in the key `password`. Defaults to a generated password.',
      ),
  })
  .prefault({})
  .describe('Credentials that the service uses to connect to its MariaDB database.');

export const publicEndpointField = patternStringField(
  255,
  /^https?:\/\/[A-Za-z0-9.:[\]-]+(\/[A-Za-z0-9._~-]+)*$/,
  'the endpoint must be an http or https URL without an API version or a trailing slash, such as https://glance.cloud.example.org',
)
  .optional()
  .describe(
    'External URL of the API, which is registered as the public endpoint in the Keystone catalog. You must provide a proxy or load balancer that serves this URL. Defaults to the in-cluster URL.',
  );

export const caBundleSecretNameField = secretNameField()
  .optional()
  .describe(
    'Name of a Secret with CA certificates in the key `ca.crt`. The services trust them for servers outside the cloud, in addition to the public CAs. A change restarts the Pods.',
  );

/** Spec fields that all OpenStack services except Keystone share. */
export const commonServiceFields = {
  replicas: replicasField(),
  apiWorkers: apiWorkersField,
  image: imageField,
  imagePins: imagePinsField,
  release: releaseField,
  ...schedulingFields,
  ...serviceMetadataFields,
  mariadbRef: dependencyRefField('MariaDB', 'mariadb'),
  memcachedRef: dependencyRefField('Memcached', 'memcached'),
  keystoneRef: dependencyRefField('Keystone', 'keystone'),
  publicEndpoint: publicEndpointField,
  tls: apiTlsField,
  scratchSize: scratchSizeField,
  networkPolicy: networkPolicyField,
  httpProxy: httpProxyField,
  caBundleSecretName: caBundleSecretNameField,
  logFormat: logFormatField,
  availability: availabilityField,
  database: databaseCredentialsField,
  deletionPolicy: deletionPolicyField,
};

export const mariadbRefField = immutableField(
  'mariadbRef',
  'mariadbRef must not be changed, because the current MariaDB stores the data of this service. Restore the previous value',
);

/** The dependencies that the `…Ref` fields of `commonServiceFields` refer to. */
export const commonServiceDependencies = {
  database: { kind: 'MariaDB', ref: (cr: { readonly mariadbRef: string }) => cr.mariadbRef, critical: true },
  cache: { kind: 'Memcached', ref: (cr: { readonly memcachedRef: string }) => cr.memcachedRef },
  identity: { kind: 'Keystone', ref: (cr: { readonly keystoneRef: string }) => cr.keystoneRef, critical: true },
} as const;

/** A hostname or an IP address. */
export const hostNameField = patternStringField(
  253,
  /^[A-Za-z0-9]([-A-Za-z0-9.:]*[A-Za-z0-9])?\.?$/,
  'the host must be a valid hostname or IP address, such as nova-metadata',
);
