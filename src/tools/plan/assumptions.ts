/** Stands in for what a plan cannot observe: other controllers, the results of programs, and unknown objects. */
import { generatePrivateKeyPem, issueCertificate } from '../../effects/certificate.ts';
import { isObject } from '../../kube/difference.ts';
import {
  asWorkload,
  omitUndefined,
  apiVersionOf,
  Builtin,
  ofType,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { userSecretKeys } from '../../machines/engine/render-context.ts';
import type { NotReadyCause, StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { SandboxApi } from '../sandbox/api/api.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { type PodBehavior, passWith } from '../sandbox/nodes/behavior.ts';
import { markNodeReady, matchesNodeSelection } from '../sandbox/nodes/nodes.ts';
import type { StoreEvent } from '../sandbox/store/store.ts';
import type { ClusterCopy } from './cluster-copy.ts';
import { lastAppliedAnnotation } from './manifests.ts';
import { findNamespaceArchitecture } from '../../machines/engine/architecture.ts';
import { architectureLabel } from '../../kube/node-fit.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';

const unknownKindAssumptions: Readonly<Record<string, string>> = {
  Namespace: 'The namespace allows privileged Pods.',
  Node: 'Enough nodes match each node selector, and have free capacity.',
  StorageClass: 'Each StorageClass exists and can expand volumes.',
  Secret: 'The Secrets that the manifests refer to exist and are valid.',
  Pod: 'The Pods of other namespaces use no capacity.',
};

const yearMs = 365 * 86_400_000;

export class Assumptions {
  /** The assumptions that the simulation has used so far, as sentences. */
  readonly used = new Set([
    'New Pods pass admission, can use their volumes and become ready. Jobs succeed.',
    'Nothing else changes the cluster. A crashing Pod keeps crashing until it is replaced.',
  ]);
  readonly #api: SandboxApi;
  readonly #copy: ClusterCopy;
  readonly #architecture: string | undefined;
  readonly #key: string;
  readonly #secretKeys: readonly string[];
  readonly #assumedSecrets = new Set<string>();
  #ca: Promise<string> | undefined;

  constructor(api: SandboxApi, copy: ClusterCopy, kinds: readonly KindDefinition[]) {
    const resources = kinds.flatMap((kind) => kind.managedResources);
    this.#secretKeys = [...userSecretKeys, ...resources.flatMap(({ requiredKey }) => requiredKey ?? [])];
    [this.#api, this.#copy, this.#key] = [api, copy, generatePrivateKeyPem(api.random, 'ECDSA-P256')];
    const operator = getOperatorOf(kinds);
    const workloads = copy.objects.filter(
      (object) => asWorkload(object) && object.metadata.labels?.[Label.managedBy] === operator.name,
    );
    this.#architecture = findNamespaceArchitecture(operator, copy.settings, workloads);
    for (const kind of copy.unknownKinds) this.used.add(unknownKindAssumptions[kind] ?? '');
  }

  /** Creates the Nodes and StorageClasses that the objects need, if the real ones are unknown. */
  provideFor(objects: readonly KubeObject[]): void {
    const specs = objects.map((object) => object['spec']);
    if (this.#copy.unknownKinds.includes('StorageClass'))
      for (const name of findFields(specs, 'storageClassName'))
        if (name)
          this.#ensure(Builtin.StorageClass, String(name), { provisioner: 'assumed', allowVolumeExpansion: true });
    if (!this.#copy.unknownKinds.includes('Node')) return;
    for (const pod of objects.flatMap((object) => ofType(Builtin.Pod, object)?.spec ?? []))
      if (pod.nodeName !== undefined) this.#addNode(pod.nodeSelector ?? {}, pod.nodeName);
    const resources = objects.filter(({ apiVersion }) => !/^((apps|batch)\/)?v1$/.test(apiVersion));
    // Five is the size of the largest cluster.
    for (const selector of [{}, ...findFields(resources, 'nodeSelector')]) this.#ensureNodes(selector, 5);
  }

  /** Creates the Secrets whose content is unknown. A Secret that exists keeps its values. */
  async provideSecrets(): Promise<void> {
    for (const name of this.#copy.assumedSecrets ?? []) await this.#createUserSecret(name);
  }

  /** Deletes an assumed StorageClass that a manifest is about to define, because its fields are immutable. */
  withdraw(type: ResourceType, ref: ObjectRef): void {
    if (type !== Builtin.StorageClass || !this.#copy.unknownKinds.includes(type.kind)) return;
    const live = this.#api.find(type, ref);
    if (live && live.metadata.annotations?.[lastAppliedAnnotation] === undefined) this.#api.delete(type, ref);
  }

  /** Reacts to a change of an object as the controllers outside the operator would. */
  async respond({ type, resource, object, previous }: Omit<StoreEvent, 'version'>): Promise<void> {
    if (type === 'DELETED' || this.#api.find(resource, object.metadata) === undefined) return;
    const { cause } = (object as StoredResource).status ?? {};
    if (cause !== undefined) await this.provideInput(cause, object['spec']);
    if (previous !== undefined && previous['spec'] === object['spec']) return;
    if (object.kind === 'DaemonSet' && this.#copy.unknownKinds.includes('Node'))
      this.#ensureNodes(recordAt(object, 'spec', 'template', 'spec', 'nodeSelector'), 1);
    if (this.#copy.unknownKinds.includes('Secret'))
      for (const { secretName } of ofType(Builtin.Ingress, object)?.spec?.tls ?? [])
        if (secretName !== undefined) await this.#createUserSecret(secretName);
    const status = await this.#getStatus(object);
    if (status !== undefined) this.#api.mergePatch(resource, object.metadata, { status }, { subresource: 'status' });
  }

  async #getStatus(object: KubeObject): Promise<object | undefined> {
    const { kind, metadata } = object;
    const spec = recordAt(object, 'spec');
    const conditions = ['Accepted', 'Ready'].map((type) => ({
      type,
      status: 'True',
      reason: type,
      observedGeneration: metadata.generation,
    }));
    if (kind === 'HTTPRoute' || kind === 'BackendTLSPolicy') {
      this.used.add('The Gateway accepts the new routes.');
      const parents = recordsAt(spec, 'parentRefs').map((parentRef) => ({ parentRef, conditions }));
      return kind === 'HTTPRoute' ? { parents } : { ancestors: [{ conditions }] };
    }
    if (kind === 'Certificate') {
      this.used.add(
        'cert-manager signs the certificates. The plan uses a substitute CA, so it can list too many restarts.',
      );
      const issuer = { key: this.#key, certificate: await this.#getCA() };
      const key = generatePrivateKeyPem(this.#api.random, 'ECDSA-P256');
      const request = { ...this.#request(String(spec['commonName']), 1), dnsNames: spec['dnsNames'] as string[] };
      const ipAddresses = (spec['ipAddresses'] ?? []) as string[];
      const certificate = await issueCertificate(
        key,
        { ...request, ipAddresses, usage: 'server' },
        this.#api.random,
        issuer,
      );
      const stringData = { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': issuer.certificate };
      this.#api.mergePatch(Builtin.Secret, this.#ensure(Builtin.Secret, String(spec['secretName'])).metadata, {
        stringData,
      });
      return { conditions };
    }
    const needsAddress = kind === 'Ingress' || (kind === 'Service' && spec['type'] === 'LoadBalancer');
    if (!needsAddress || recordsAt(object, 'status', 'loadBalancer', 'ingress').length > 0) return undefined;
    this.used.add('Each new Ingress and load balancer gets an address, which is 192.0.2.1 in this plan.');
    return { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } };
  }

  /** Creates a Secret that has a valid value for every key that the operator can require. */
  async #createUserSecret(name: string): Promise<void> {
    const ca = await this.#getCA();
    const password = `A${Buffer.from(this.#api.random.bytes(20)).toString('hex')}`;
    const stringData = {
      ...Object.fromEntries(this.#secretKeys.map((key) => [key, key.includes('.') ? ca : password])),
      transport_url: `rabbit://user:${password}@broker:5672/`,
      'tls.crt': ca,
      'tls.key': this.#key,
    };
    this.#ensure(Builtin.Secret, name, { stringData });
    this.#assumedSecrets.add(name);
  }

  /** Provides the Secret, key or ConfigMap that a custom resource reports as missing, if the real one is unknown. */
  async provideInput({ reason, name }: Pick<NotReadyCause, 'reason' | 'name'>, spec: unknown): Promise<void> {
    if (reason === 'SecretNotFound' && this.#copy.unknownKinds.includes('Secret')) await this.#createUserSecret(name);
    if (reason === 'SecretKeyNotFound') this.#addNamedKeys(name, spec);
    // The Secrets are unknown only if the copy has no object of the namespace.
    if (reason !== 'ConfigMapNotFound' || !this.#copy.unknownKinds.includes('Secret')) return;
    this.used.add('The ConfigMaps that the manifests refer to exist.');
    this.#ensure(Builtin.ConfigMap, name);
  }

  /** Adds to an assumed Secret the missing keys that a spec can select with a field `key`. */
  #addNamedKeys(name: string, spec: unknown): void {
    if (!this.#assumedSecrets.has(name)) return;
    const secret = this.#ensure(Builtin.Secret, name);
    const keys = findFields(spec, 'key').filter((key) => !(String(key) in recordAt(secret, 'data')));
    const stringData = Object.fromEntries(
      keys.filter((key) => /^[\w.]+$/.test(String(key))).map((key) => [key, 'assumed']),
    );
    this.#api.mergePatch(Builtin.Secret, secret.metadata, { stringData });
  }

  #getCA(): Promise<string> {
    return (this.#ca ??= issueCertificate(this.#key, { ...this.#request('CA', 10), usage: 'ca' }, this.#api.random));
  }

  #request(commonName: string, years: number) {
    const { time } = this.#copy;
    return { subject: { commonName }, notBefore: time - 3_600_000, notAfter: time + years * yearMs };
  }

  #ensureNodes(nodeSelector: unknown, count: number): void {
    const matching = this.#api.store.list(Builtin.Node).filter((node) => matchesNodeSelection({ nodeSelector }, node));
    for (let index = matching.length; index < count; index++) this.#addNode(recordAt(nodeSelector));
  }

  #addNode(labels: object, name = `node-${this.#api.generateNameSuffix()}`): void {
    markNodeReady(this.#api, this.#ensure(Builtin.Node, name));
    const architecture = omitUndefined({ [architectureLabel]: this.#architecture });
    const metadata = { labels: { 'kubernetes.io/hostname': name, ...architecture, ...labels } };
    this.#api.mergePatch(Builtin.Node, { name }, { metadata });
  }

  #ensure(type: ResourceType, name: string, fields: object = {}): KubeObject {
    const metadata = { name, ...(type.namespaced && { namespace: this.#copy.namespace }) };
    const object = { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...fields };
    return this.#api.find(type, metadata) ?? this.#api.create(type, object);
  }
}

/** Returns the values of all fields with the given name, at any depth. */
function findFields(value: unknown, name: string): unknown[] {
  if (!isObject(value) && !Array.isArray(value)) return [];
  return Object.entries(value).flatMap(([key, field]) => (key === name ? [field] : findFields(field, name)));
}

/** The simulation has no access to the backup storage. It assumes that a backup works, and stops at the check of a restore. */
export function assumeStorageResult({ metadata: { labels = {} } }: KubeObject): PodBehavior {
  if (labels[Label.name] === 'openstackbackup') return passWith({ sizeBytes: 1, releases: { assumed: '0000.0' } });
  if (labels[Label.name] !== 'openstackrestore') return {};
  return { terminationMessage: '', hang: labels[Label.component] === 'check' };
}

/** Returns a CRD that accepts any object of the type. */
export function buildStubCrd({ group, kind, plural, version }: ResourceType): KubeObject {
  const anyObject = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec: anyObject, status: anyObject } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations: { 'api-approved.kubernetes.io': 'unapproved, a stub' } },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural, singular: kind.toLowerCase(), listKind: `${kind}List` },
      versions: [{ name: version, served: true, storage: true, subresources: { status: {} }, schema }],
    },
  };
}
