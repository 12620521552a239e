import type { z } from 'zod';
import type { KindDefinition, TypedKind } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { RestrictedOptions } from '../config/forbidden-options.ts';
import type { RollbackSupport } from '../upgrade/releases.ts';
import type { RuntimePatch } from '../patches/patch.ts';
import type { Registration } from './registration.ts';
import type { PythonProgram } from '../../engine/programs.ts';

/** Describes an OpenStack service for the control plane, the CLI and the generated documentation. */
export interface ServiceDescriptor {
  /** The kind in lowercase. It names the Keystone user, the database and the section of the control plane spec. */
  readonly name: string;
  /** The name of the Kolla image that runs the API. */
  readonly image: string;
  readonly uid: number;
  /** The service type in the Keystone catalog, such as `image`. Undefined if the catalog does not list the service. */
  readonly catalogType?: string;
  /** The service's objects in Keystone, which the monitor compares with the live ones. */
  readonly registration?: Registration;
  readonly checks?: ServiceChecks | undefined;
  readonly dashboard?: DashboardPlugin | undefined;
  readonly wsgiModule: string;
  readonly usesMessaging: boolean;
  /** Undefined if the service cannot use Ceph. */
  readonly cephUsage?: CephUsage | undefined;
  /** The exchange to which the service publishes notifications. Undefined if it sends none. */
  readonly notificationExchange?: string | undefined;
  /**
   * Returns true if the API mounts a ReadWriteOnce PVC, which limits it to one Pod. `section` is the service's section
   * of the control plane spec, such as `spec.glance`.
   */
  readonly usesExclusiveVolume: (section: object) => boolean;
  /** Returns true if a resource with this spec has an `-audit` Job. */
  readonly hasAudit: (spec: object) => boolean;
  /** Maps the ID of a key Secret to a one-line SQL query for the Fernet tokens that its keys must decrypt. */
  readonly encryptedValues?: Readonly<Record<string, string>> | undefined;
  /**
   * Maps the section of each storage backend to the section that defines its options, for the check of `extraConfig`.
   * A key can contain `*`.
   */
  readonly backendSections?: Readonly<Record<string, string>> | undefined;
  /** All runtime patches that the service can load. */
  readonly patches: readonly RuntimePatch[];
  readonly rollback: RollbackSupport;
  readonly restrictedOptions: readonly RestrictedOptions[];
  readonly controlPlane: ControlPlaneIntegration;
}

/** The checks of a service that the monitor and `kubectl openstack verify` run. */
export interface ServiceChecks {
  /** The Python module `<service>_checks`. `pods/cloud_checks.py` describes its functions. */
  readonly script: PythonProgram;
  /** The only paths that the module may read as an administrator. `*` stands for one segment. */
  readonly adminPaths?: readonly string[];
  /** The step that the service adds to `verify`. Steps run in ascending `order`. See `pods/smoke_step.py`. */
  readonly smokeTest?: { readonly step: string; readonly order: number; readonly script: PythonProgram };
}

/** The Horizon plugin that adds the panels of a service. Horizon's image must contain it. */
export interface DashboardPlugin {
  /** The subject of the panels, for the description of Horizon's field `<service>Ref`. */
  readonly subject: string;
  /** The Python package that has the subpackage `enabled`. */
  readonly module: string;
  readonly distribution: string;
  /**
   * The policy files, relative to the package. Without them, Horizon shows every action, and the API rejects those that
   * its policy forbids. `service` is the name that the plugin uses for them, and defaults to the catalog type.
   */
  readonly policy?: { readonly service?: string; readonly overrides: string; readonly defaults: string };
  /** The Django settings of the plugin. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** Describes how a control plane deploys a service. The defaults suit most services. */
export interface ControlPlaneIntegration {
  /**
   * Set if every control plane runs this service. Other services run only if the control plane's spec has a section for
   * them.
   */
  readonly isRequired?: true;
  /**
   * Set if the configuration of the Pods contains the public URL. A new service then receives the URL before its
   * endpoint is ready, so that its Pods start only once.
   */
  readonly readsPublicUrl?: true;
  /** The default number of API Pods with `availability: HA`. Defaults to 2. */
  readonly haReplicas?: 2 | 3;
  /** The kinds that must be upgraded before this service, in addition to its dependencies. */
  readonly upgradeAfter?: readonly string[];
  /** The other APIs that this service calls, listed by catalog type. The list omits `identity`. */
  readonly calls?: readonly string[];
  /**
   * The control plane sets these fields of the service's spec, so users cannot configure them. Each function returns
   * the field's value, or undefined for the default. `…Ref` fields that name another component need no entry.
   */
  readonly managedFields?: Readonly<Record<string, (controlPlane: RenderContext<CloudSettings>) => unknown>>;
  /**
   * Extra fields for this service's section of the control plane spec. They add to or replace the service's own spec
   * fields.
   */
  readonly sectionFields?: z.ZodRawShape;
  /** Defaults to the presence of the field `rbd` or `cephfs`. */
  readonly cephUsage?: CephUsage;
}

/** Decides whether a spec of the service needs `spec.ceph`. `expression` returns the same test in CEL. */
export interface CephUsage {
  readonly isUsed: (spec: never) => boolean;
  readonly expression: (spec: string) => string;
}

/** The fields of the control plane spec that `managedFields` can read. */
export interface CloudSettings {
  readonly region: string;
  readonly networkBackend: string;
  readonly neutron?: { readonly ovnRef?: string };
  readonly keystone?: { readonly oidc?: object };
}

/** A kind that deploys an OpenStack API service. */
export interface OpenStackServiceKind<Spec = unknown, Status = unknown> extends TypedKind<Spec, Status> {
  readonly service: ServiceDescriptor;
}

export function isOpenStackService(kind: KindDefinition): kind is OpenStackServiceKind {
  return 'service' in kind;
}
