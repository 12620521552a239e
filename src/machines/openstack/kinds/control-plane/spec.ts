import * as z from 'zod';
import { defaultMaxBackupAge } from '../../database/backup-wait.ts';
import type { KindDefinition } from '../../../engine/kind.ts';
import { clusterEnabledFields } from '../../config/availability.ts';
import { cephClusterField } from '../../ceph/spec.ts';
import { imagePinsField } from '../../pods/image-tags.ts';
import { monitorField } from '../../monitor/spec.ts';
import { housekeepingField, type HousekeepingSpec } from '../../service/housekeeping.ts';
import type { MessagingSpec } from '../../clients/messaging.ts';
import { defaultRelease, type ImageSpec } from '../../upgrade/releases.ts';
import { isOpenStackService, type OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { caBundleSecretNameField, deletionPolicyField, releaseField } from '../../config/spec-fields.ts';
import { celValidations, objectNameField, durationField } from '../../../resources/field-validation.ts';
import { networkPolicyField } from '../../../resources/network/network-policy.ts';
import { keystone } from '../keystone/index.ts';
import { haReplicasOf } from './ha-rollout.ts';
import { controlPlaneNodeGroupsField } from './node-groups.ts';
import { cloudPodSettingsFields, fieldsFromOverrides, type SectionPodSettings } from './pod-settings.ts';
import { publicEndpointsSchema } from './public-endpoints-spec.ts';
import { controlPlaneTlsField } from './service-tls.ts';
import { httpProxyField } from '../../../resources/network/http-proxy.ts';
import { cloudNotificationsField } from './notifications.ts';
import { logFormatField } from '../../config/logging.ts';

/** A kind that the control plane deploys, and the section of the control plane spec that configures it. */
export interface ComponentSection {
  readonly kind: KindDefinition;
  readonly section: string;
  /**
   * The name suffix of the component's custom resource. Other kinds refer to the component in their spec field
   * `<id>Ref`.
   */
  readonly id: string;
  /** Set if the component is deployed only when the control plane spec contains a section for it. */
  readonly isOptional?: boolean;
}

/** The parsed spec of a control plane. Use `sectionOf` to read the section of a component. */
export type ControlPlaneSpec = z.output<z.ZodObject<ReturnType<typeof cloudFields>>> & {
  readonly deletionPolicy: string;
};

/** The fields that the control plane itself reads from a component's section of its spec. */
type SectionSpec = ImageSpec &
  SectionPodSettings &
  HousekeepingSpec &
  Partial<Pick<MessagingSpec, 'messageQueue'>> & {
    readonly deletionPolicy?: string;
    readonly rbd?: object;
  };

/** Returns a component's section of the spec, or undefined if an optional section is omitted. */
export function sectionOf(spec: ControlPlaneSpec, section: string): SectionSpec | undefined {
  return (spec as Record<string, unknown>)[section] as SectionSpec | undefined;
}

/** Returns the schema of the control plane spec: the settings of the whole cloud and one section per component. */
export function controlPlaneSpecSchema(components: readonly ComponentSection[]) {
  const services = components.map(({ kind }) => kind).filter(isOpenStackService);
  const omittedFields = [...components.map(({ id }) => `${id}Ref`), ...inheritedFields, ...fieldsFromOverrides];
  const sections = components.map((component) => [component.section, sectionSchema(component, omittedFields)]);
  return z.strictObject({
    ...cloudFields(services),
    ...(Object.fromEntries(sections) as {}),
    deletionPolicy: deletionPolicyField,
  });
}

const cloudFields = (services: readonly OpenStackServiceKind[]) => ({
  region: keystone.declaration.spec.shape['region'] as z.ZodDefault<z.ZodString>,
  release: releaseField.describe(
    `OpenStack release of all services. To upgrade OpenStack, set this field to a newer release. If omitted, an existing control plane keeps the release of its last finished upgrade and rolls back an unfinished one, and a new one uses the operator's default release (${defaultRelease} unless the operator runs with the --release flag).`,
  ),
  imagePins: imagePinsField,
  backupBeforeUpgrade: z
    .strictObject({
      maxAge: durationField(
        { min: '1m', max: '168h' },
        'Maximum age of the latest backup when the upgrade starts. Defaults to 1h.',
      ).default(defaultMaxBackupAge),
      scheduleRef: objectNameField('an OpenStackBackupSchedule', 63)
        .optional()
        .describe(
          'Name of an OpenStackBackupSchedule of this control plane. That schedule creates the backup as soon as an upgrade needs one. Defaults to the schedule of this control plane, if it has exactly one.',
        ),
    })
    .optional()
    .describe(
      'Settings of the backup that precedes an upgrade of OpenStack, MariaDB, RabbitMQ or OVN. An upgrade always waits for a recent backup, or for the annotation openstack.k8s.io/approve-change.',
    ),
  availability: z
    .enum(['Single', 'HA'])
    .optional()
    .describe(
      `Whether the control plane is highly available. The value Single runs 1 replica of each component. ${describeHaReplicas(services)} To override a replica count, set it on the component, such as in spec.nova.replicas. You cannot return to Single after a cluster has started. Defaults to Single.`,
    ),
  networkBackend: z
    .enum(['ovn'])
    .default('ovn')
    .describe('Network backend of Neutron. Only ovn is supported. Defaults to ovn.'),
  ceph: cephClusterField
    .optional()
    .describe(
      'Existing Ceph cluster for images, volumes, instance disks and shares. The field `rbd` or `cephfs` of each service selects its user and location. The operator does not deploy Ceph.',
    ),
  endpoints: z
    .strictObject({ public: publicEndpointsSchema(services).optional() })
    .optional()
    .describe('Settings that expose the OpenStack APIs outside the cluster.'),
  httpProxy: httpProxyField,
  caBundleSecretName: caBundleSecretNameField,
  logFormat: logFormatField,
  monitor: monitorField,
  notifications: cloudNotificationsField,
  nodeGroups: controlPlaneNodeGroupsField,
  ...cloudPodSettingsFields,
  tls: controlPlaneTlsField,
  networkPolicy: networkPolicyField,
  housekeeping: housekeepingField.describe(
    `If set, scheduled Jobs permanently remove the database rows of deleted objects in ${joinWithAnd(kindsWithField(services, 'housekeeping'))}. The field \`housekeeping\` of a service overrides single settings.`,
  ),
});

/**
 * Spec fields that the control plane sets on every component that supports them. Users cannot set them in a component's
 * section of the control plane spec.
 */
const inheritedFields = [
  'publicEndpoint',
  'consoleEndpoint',
  'networkPolicy',
  'availability',
  'tls',
  'nodeGroups',
  'requiredMTU',
  'ceph',
  'imagePins',
  'httpProxy',
  'caBundleSecretName',
  'logFormat',
  'notifications',
];

/**
 * Returns the schema of a component's section in the control plane spec. It starts from the component's own spec
 * schema. Fields that the control plane sets are removed, along with their CEL rules.
 */
function sectionSchema({ kind, isOptional }: ComponentSection, commonOmittedFields: readonly string[]): z.ZodType {
  const { managedFields = {}, sectionFields = {} } = isOpenStackService(kind) ? kind.service.controlPlane : {};
  const { kind: name, description, spec, rules = [] } = kind.declaration;
  const omittedFields = [...commonOmittedFields, ...Object.keys(managedFields)];
  const descriptions: Readonly<Record<string, string>> = {
    ...describeFieldsWithoutDefault(kind),
    ...(isOptional && isOpenStackService(kind) && { deletionPolicy: optionalServiceDeletionPolicy }),
  };
  const fields = Object.entries(spec.shape as Record<string, z.ZodType>)
    .filter(([field]) => !omittedFields.includes(field))
    .map(([field, schema]) => [field, withoutDefault(schema, descriptions[field])]);
  const section = z.strictObject({ ...Object.fromEntries(fields), ...sectionFields });
  // Also drop the CEL rules on the clustering flags, such as `galeraEnabled`, because the control plane's
  // `availability` overrides those flags.
  const overriddenFields = [...omittedFields, ...Object.values(clusterEnabledFields)];
  const applicableRules = rules.filter(
    ({ rule }) => !overriddenFields.some((field) => new RegExp(`[sS]elf\\.${field}\\b`).test(rule)),
  );
  return (isOptional ? section.optional() : section.default(() => section.parse({}))).meta({
    ...(applicableRules.length > 0 && celValidations(...applicableRules)),
    description: `Settings for the ${name} custom resource that the control plane creates. ${description}`,
  });
}

/**
 * Makes `field` optional, removes its default and sets its description. Returns `field` unchanged if `description` is
 * undefined.
 */
function withoutDefault(field: z.ZodType, description: string | undefined): z.ZodType {
  if (description === undefined) return field;
  const inner = field instanceof z.ZodDefault ? (field.unwrap() as z.ZodType) : field;
  return inner.optional().describe(description);
}

const optionalServiceDeletionPolicy =
  'Whether deletion keeps the data, passwords and keys (Retain) or removes them permanently (Delete). By default, removing this section keeps them, and deleting the control plane follows spec.deletionPolicy.';

const describeOvnReplicas = (database: string): string =>
  `Number of Pods that run the OVN ${database} database. Set to 0 to stop the database and keep its data. Defaults to 3 if spec.availability is HA, and to 1 otherwise.`;

/**
 * Returns descriptions for the component fields whose value the control plane chooses. These fields have no schema
 * default.
 */
const describeFieldsWithoutDefault = (kind: KindDefinition) => ({
  deletionPolicy:
    'Whether deletion keeps the data, passwords and keys (Retain) or removes them permanently (Delete). Defaults to spec.deletionPolicy.',
  release: `OpenStack release of the container images. Defaults to ${isOpenStackService(kind) ? 'spec.release' : 'the release with which the component first started'}.`,
  replicas: describeReplicasField(kind),
  northboundDBReplicas: describeOvnReplicas('northbound'),
  southboundDBReplicas: describeOvnReplicas('southbound'),
  northdReplicas:
    'Number of ovn-northd Pods. One Pod is active, and the others are on standby. Defaults to 2 if spec.availability is HA, and to 1 otherwise.',
});

function describeReplicasField(kind: KindDefinition): string {
  const { shape } = kind.declaration.spec;
  const serverReplicas = Object.values(clusterEnabledFields).some((field) => field in shape) ? 3 : 2;
  const haDefault = isOpenStackService(kind) ? haReplicasOf(kind) : serverReplicas;
  const exception =
    'storage' in shape && isOpenStackService(kind) ? ', unless the API stores data on a ReadWriteOnce volume' : '';
  return `Number of Pods. Defaults to ${haDefault} if spec.availability is HA${exception}. Otherwise defaults to 1, and kubectl scale on the component can change it.`;
}

function kindsWithField(services: readonly OpenStackServiceKind[], field: string): string[] {
  return services.filter(({ declaration }) => field in declaration.spec.shape).map(({ type }) => type.kind);
}

function describeHaReplicas(services: readonly OpenStackServiceKind[]): string {
  const threePodComponents = joinWithAnd([
    'MariaDB',
    'RabbitMQ',
    'the OVN databases',
    ...kindsWithHaReplicas(services, 3),
  ]);
  const twoPodComponents = joinWithAnd(['Memcached', ...kindsWithHaReplicas(services, 2)]);
  return `If spec.availability is HA, ${threePodComponents} run 3 replicas each. ${twoPodComponents} run 2 replicas each. An API that stores data on a ReadWriteOnce volume keeps 1 replica.`;
}

function kindsWithHaReplicas(services: readonly OpenStackServiceKind[], replicas: number): string[] {
  return services.filter((service) => haReplicasOf(service) === replicas).map(({ type }) => type.kind);
}

/** Formats a list as `A, B and C`. */
export function joinWithAnd(names: readonly string[]): string {
  return names.join(', ').replace(/, (?!.*, )/, ' and ');
}
