import { z } from 'zod';
import { leastPrivilege } from './access/least-privilege.ts';
import { availability } from './availability.ts';
import { quantityValue } from '../../kube/quantity.ts';
import type { Rule } from '../engine/kind.ts';
import { releases, standardRelease } from './data/releases.ts';
import { certificateOptions } from './tls/certificate-options.ts';
import { refusedUnless, text } from './validation.ts';

/** Fields that several kinds share. Every leaf is bounded; every bound has a reason a person can guess. */

export { refusedUnless, text };

/** A whole number or a text, as Kubernetes takes them; `quantityValue` reads both. */
export type Quantity = string | number;

/**
 * A quantity within bounds, of which `q` tells. It has no pattern, of which the API server would only quote. Each text is
 * gone through once: a server before Kubernetes 1.34 reckons with one of any length here, and refuses a definition for
 * what that might cost.
 */
function quantity(q: string, instead: string) {
  const rule = `[string(self)].all(s, isQuantity(s) && [quantity(s)].all(q, ${q}))`;
  return z
    .union([z.int().min(0), z.string().max(32).refine(isQuantity, instead)])
    .meta(refusedUnless({ rule, message: instead }));
}

function isQuantity(text: string): boolean {
  return (quantityValue(text) ?? -1) >= 0;
}

const isMebibyte = "q.compareTo(quantity('1Mi')) >= 0";

const amounts = z
  .strictObject({
    cpu: quantity(
      "q.compareTo(quantity('0')) >= 0 && q.compareTo(quantity('10k')) < 0",
      'write cores, such as 2, "0.5" or "500m"',
    )
      .optional()
      .describe('CPU cores, such as "500m" or 2.'),
    memory: quantity(
      `${isMebibyte} || q.compareTo(quantity('0')) == 0`,
      'write bytes with a unit, such as 512Mi or 2Gi; a number alone is bytes',
    )
      .optional()
      .describe('Memory, such as 512Mi or 2Gi.'),
  })
  .optional();

const labelValue = text(
  63,
  /^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$/,
  'write the value of a label: letters, digits, -, _ and . that begins and ends with a letter or digit',
);

// Kubernetes lets a key have 253 + 1 + 63 characters; with 253 for all of it, no prefix can be too long either.
const labelKeyForm =
  /^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const labelKeyInstead = 'write the key of a label, such as disk or example.com/disk';
const labelKey = text(253, labelKeyForm, labelKeyInstead);

const objectNameForm = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** A name of an object: of the same namespace, or of the cluster. */
export function objectName(what: string, most = 63) {
  return text(most, objectNameForm, `write the name of ${what}: a-z, 0-9, - and ., such as my-own`);
}

export const image = text(
  255,
  /^([a-zA-Z0-9]([-a-zA-Z0-9.]*[a-zA-Z0-9])?(:[0-9]{1,5})?\/)?[a-z0-9]+((\.|__?|-+)[a-z0-9]+)*(\/[a-z0-9]+((\.|__?|-+)[a-z0-9]+)*)*(:[A-Za-z0-9_][-A-Za-z0-9_.]{0,127})?(@sha256:[0-9a-f]{64})?$/,
  'write an image as [registry/]name[:tag][@sha256:digest], such as quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble',
)
  .optional()
  .describe('Container image, of those that may run. Default: that of its release below --image-prefix.');

/** What a Pod would be refused for later. */
const tolerationRules: readonly Rule[] = [
  {
    rule: "!has(self.operator) || self.operator != 'Exists' || !has(self.value) || self.value == ''",
    message: 'a toleration with operator Exists has no value: leave value out, or write operator Equal',
  },
  {
    rule: "has(self.key) || (has(self.operator) && self.operator == 'Exists')",
    message: 'a toleration without key accepts every taint: write operator Exists with it, or a key',
  },
  {
    rule: "!has(self.tolerationSeconds) || (has(self.effect) && self.effect == 'NoExecute')",
    message: 'tolerationSeconds is for effect NoExecute only: write that effect or leave the seconds out',
  },
];

/** What other programs are told by an object. */
export const annotations = z
  .record(labelKey, z.string().max(1024))
  .optional()
  .meta({
    maxProperties: 32,
    ...refusedUnless({
      rule: `self.all(key, key.size() <= 253 && key.matches(r'${labelKeyForm.source}'))`,
      message: labelKeyInstead,
    }),
  });

export const placement = {
  resources: z
    .strictObject({ requests: amounts, limits: amounts })
    .optional()
    .meta(refusedUnless(withinLimit('cpu'), withinLimit('memory')))
    .describe('CPU and memory of each container.'),
  nodeSelector: z
    .record(labelKey, labelValue)
    .optional()
    .meta({
      maxProperties: 16,
      ...refusedUnless({
        rule: `self.all(key, key.size() <= 253 && key.matches(r'${labelKeyForm.source}'))`,
        message: labelKeyInstead,
      }),
    })
    .describe('Labels that a node must have to run these Pods.'),
  tolerations: z
    .array(
      z
        .strictObject({
          key: labelKey.optional(),
          operator: z.enum(['Exists', 'Equal']).optional(),
          value: labelValue.optional(),
          effect: z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']).optional(),
          tolerationSeconds: z.int().min(0).max(86_400).optional(),
        })
        .meta(refusedUnless(...tolerationRules)),
    )
    .max(16)
    .optional()
    .describe('Taints that these Pods accept.'),
  priorityClassName: objectName('a PriorityClass')
    .optional()
    .describe('PriorityClass of these Pods, but for those on the network of nodes.'),
  topologyKey: labelKey
    .optional()
    .describe('Label of nodes that fail together, such as topology.kubernetes.io/zone: Pods keep apart by it, too.'),
};

function withinLimit(of: 'cpu' | 'memory'): Rule {
  return {
    rule: `!has(self.requests) || !has(self.limits) || !has(self.requests.${of}) || !has(self.limits.${of}) || ${isAtMost(`self.requests.${of}`, `self.limits.${of}`)}`,
    message: `requests.${of} must be at most limits.${of}: lower the request or raise the limit`,
  };
}

/** Also true of what is no quantity: that is told where it stands. */
function isAtMost(less: string, more: string): string {
  return `[string(${less})].all(a, [string(${more})].all(b, !isQuantity(a) || !isQuantity(b) || quantity(a).compareTo(quantity(b)) <= 0))`;
}

export function replicas(most = 32) {
  return z.int().min(0).max(most).default(1).describe('How many Pods; 0 stops the service and keeps its data.');
}

export const spread = z
  .enum(['Required', 'Preferred'])
  .optional()
  .describe(
    'Whether members must be on different nodes (Required, the default), or may share one where there are too few.',
  );

/** Of a kind that is one server, or a cluster of members where the field `by` says so. */
export function clusterRules(by: string, cluster: string): readonly Rule[] {
  return [
    {
      rule: `self.${by} || !has(self.replicas) || self.replicas <= 1`,
      message: `replicas above 1 are ${cluster}: write ${by}: true besides`,
    },
    {
      rule: `!self.${by} || !has(self.replicas) || self.replicas in [0, 1, 3, 5]`,
      message: `${cluster} has 1, 3 or 5 replicas: write one of these; of 2 or 4 no more may be lost than of one less`,
    },
    {
      rule: `self.${by} || !oldSelf.${by}`,
      message: `${cluster} stays one: leave ${by}: true, and write replicas: 1 for one server`,
    },
  ];
}

export const deletionPolicy = z
  .enum(['Retain', 'Delete'])
  .default('Retain')
  .describe('Whether data, passwords and keys stay when this resource is deleted (Retain) or go with it (Delete).');

export const storage = z
  .strictObject({
    size: quantity(isMebibyte, 'write a size with a unit, such as 10Gi; a number alone is bytes')
      .default('10Gi')
      .describe('Size of the volume; it may grow, never shrink.'),
    storageClassName: objectName('a StorageClass', 253)
      .optional()
      .describe('Class of the volume; it cannot be changed. Default: the cluster’s default class.'),
  })
  .prefault({})
  .describe('The volume that holds the data.');

/** The rules of a field made with `storage`. */
export function storageRulesFor(field: string): readonly Rule[] {
  const [now, old] = [`self.${field}`, `oldSelf.${field}`];
  return [
    {
      rule: isAtMost(`${old}.size`, `${now}.size`),
      message: `${field}.size may only grow: write at least the present size`,
    },
    {
      rule: `has(${now}.storageClassName) == has(${old}.storageClassName) && (!has(${now}.storageClassName) || ${now}.storageClassName == ${old}.storageClassName)`,
      message: `${field}.storageClassName cannot be changed: make a new resource with the class you want and move the data`,
    },
  ];
}

export const storageRules = storageRulesFor('storage');

/** Not a `z.enum`: a resource of a release that this version does not know is told so, and stays as it is. */
export const release = z
  .string()
  .meta({ enum: Object.keys(releases) })
  .optional()
  .describe(
    `Release of OpenStack whose images are run. Default: what exists stays at its release; what is new is of ${standardRelease}.`,
  );

/** Of every kind that has both. */
export const releaseRules: readonly Rule[] = [
  {
    rule: "!has(self.release) || !has(self.image) || !self.image.matches(':[0-9]{4}[.][0-9]([^0-9/][^/]*)?$') || self.image.contains(':' + self.release)",
    message: 'release and the tag of image name two releases: write the same in both, or leave release out',
  },
];

/** A reference to another resource of the same namespace, by name. */
export function ref(kind: string, standard: string) {
  return text(
    32,
    /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
    `write the name of ${/^[AEIOU]/.test(kind) ? 'an' : 'a'} ${kind} in this namespace: a letter, then a-z, 0-9 and -, such as ${standard}`,
  )
    .default(standard)
    .describe(`Name of the ${kind} in this namespace.`);
}

export const database = z
  .strictObject({
    secretName: objectName('a Secret in this namespace')
      .optional()
      .describe(
        'A Secret of yours with the password of the database user under the key `password`. Default: one is made.',
      ),
  })
  .prefault({})
  .describe('The database user of this service.');

/** The rule on names that every kind has: those of its children are longer, and have to fit, too. */
export function nameRuleFor(most = 32): Rule {
  return {
    rule: `self.metadata.name.size() <= ${most} && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
    message: `metadata.name must begin with a letter, have only a-z, 0-9 and -, and at most ${most} characters`,
  };
}

export const publicEndpoint = text(
  255,
  /^https?:\/\/[A-Za-z0-9.:[\]-]+(\/[A-Za-z0-9._~-]+)*$/,
  'write a URL without the version and without / at its end, such as https://glance.cloud.example.org',
)
  .optional()
  .describe(
    'Where users reach the API from outside of the cluster, by a proxy of yours: it stands in the catalog. Default: where services reach it.',
  );

export const networkPolicy = z
  .strictObject({
    nodeCIDRs: z
      .array(text(43, /^[0-9a-f.:]+\/[0-9]{1,3}$/, 'write a range of addresses, such as 10.0.0.0/24'))
      .max(16)
      .optional()
      .describe('Addresses of the nodes: what runs on their own network, such as computes, is let in by nothing else.'),
  })
  .optional()
  .describe('Lets nobody into the Pods who has no business there; {} is enough. Default: anybody of the cluster.');

export interface Walled {
  readonly networkPolicy?: z.output<typeof networkPolicy>;
}

export const tlsModes = ['Optional', 'Preferred', 'Required'] as const;

export const issuerRef = z
  .strictObject({
    name: objectName('an issuer', 253).describe('Its name.'),
    kind: text(63, /^[A-Z][A-Za-z0-9]*$/, 'write a kind, such as Issuer or ClusterIssuer')
      .default('Issuer')
      .describe('Its kind.'),
    group: objectName('an API group', 253).default('cert-manager.io').describe('The group of that kind.'),
  })
  .optional()
  .describe('An issuer of cert-manager, which signs and renews the certificates.');

export const caSecretName = objectName('a Secret in this namespace')
  .optional()
  .describe(
    'A Secret with an authority that signs the certificates (`tls.crt`, `tls.key`). With issuerRef: with the authority of an issuer that does not tell it (`ca.crt`).',
  );

const certificates = text(
  32_768,
  /^(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----\s)+$/,
  'write certificates in PEM, each with the end of its last line, and no key',
).optional();

export const tls = z
  .strictObject({
    issuerRef,
    caSecretName,
    certificate: certificateOptions,
    caBundle: certificates.describe(
      'Authorities that it trusts, as all do who call it. A new certificate by any other waits. Default: it trusts who has signed its own, and takes any.',
    ),
    nextCABundle: certificates.describe('Authorities that it trusts besides, while others may not yet.'),
    mode: z
      .enum(tlsModes)
      .default('Required')
      .describe(
        'Optional: the API answers with TLS and without, and others call it without. Preferred: they call it with TLS. Required: it answers to nothing else.',
      ),
  })
  .meta(
    refusedUnless({
      rule: 'has(self.issuerRef) || has(self.caSecretName)',
      message: 'somebody has to sign its certificate: write issuerRef or caSecretName',
    }),
  )
  .optional()
  .describe('TLS of the API. Default: none.');

/** What a resource with an API says of it. */
export interface Secured {
  readonly tls?: z.output<typeof tls>;
}

/** What every OpenStack service but Keystone says besides what is its own. */
export const serviceFields = {
  replicas: replicas(),
  image,
  release,
  ...placement,
  mariadbRef: ref('MariaDB', 'mariadb'),
  memcachedRef: ref('Memcached', 'memcached'),
  keystoneRef: ref('Keystone', 'keystone'),
  publicEndpoint,
  tls,
  networkPolicy,
  leastPrivilege,
  availability,
  database,
  deletionPolicy,
};

export const databaseRules: readonly Rule[] = [
  ...releaseRules,
  {
    rule: 'self.mariadbRef == oldSelf.mariadbRef',
    message: 'mariadbRef cannot be changed, since the data lies there: write the name that it has',
  },
];

/** The peers that those fields name. */
export const serviceUses = {
  database: { kind: 'MariaDB', ref: (cr: { readonly mariadbRef: string }) => cr.mariadbRef, vital: true },
  cache: { kind: 'Memcached', ref: (cr: { readonly memcachedRef: string }) => cr.memcachedRef },
  identity: { kind: 'Keystone', ref: (cr: { readonly keystoneRef: string }) => cr.keystoneRef, vital: true },
} as const;

/** A host, by name or by address. */
export const hostName = text(
  253,
  /^[A-Za-z0-9]([-A-Za-z0-9.:]*[A-Za-z0-9])?$/,
  'write a host name or an address, such as nova-metadata',
);
