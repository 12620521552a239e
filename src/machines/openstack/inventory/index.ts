/** The OpenStackInventory kind, which declares the OpenStack objects that an administrator provides (ADR 27). */

import { compressJson } from '../../../kube/compressed-json.ts';
import { Builtin } from '../../../kube/object.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { defineKind, type Dependency } from '../../engine/kind.ts';
import type { ManagedResource, SecretGenerators } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { isSettled } from '../../engine/status/dependencies.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../../resources/data/secret.ts';
import { resourcePerName } from '../../resources/for-each.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { egressNetworkPolicy } from '../../resources/network/egress-policy.ts';
import { httpProxyOf } from '../../resources/network/http-proxy.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { configSecret } from '../config/config-secret.ts';
import { renderCAFile, renderClientFiles } from '../credentials/accounts.ts';
import { openStackOperator } from '../operator.ts';
import { cleanupJob } from '../clients/cleanup.ts';
import { sharedProxyEnv } from '../clients/http-proxy.ts';
import { checkKeystoneExists } from '../clients/identity.ts';
import { getKeystone, inventoryContainer, inventoryJob } from './jobs.ts';
import {
  accountUser,
  buildIdentityRequest,
  buildImagesRequest,
  buildResourcesRequest,
  hasCinder,
  listQuotas,
  listRefusedAssignments,
  listRefusedQuotas,
} from './requests.ts';
import { controlPlaneRefField, inventoryRules, inventorySpec, type InventorySpec as Spec } from './spec.ts';
import { sharedCABundle } from '../clients/site-cas.ts';
import { inheritOverrides } from '../config/cloud-overrides.ts';
import { waitingFor, withGates } from '../../engine/gate.ts';
import { pythonProgram } from '../../engine/asset.ts';
import { withReport } from '../../resources/refinement.ts';
import { withDataGuards } from '../../resources/data/data-guard.ts';

type Scope = RenderContext<Spec>;

const identityScript = pythonProgram(import.meta.url, 'scripts/apply_identity.py');
const resourcesScript = pythonProgram(import.meta.url, 'scripts/apply_resources.py');
const imagesScript = pythonProgram(import.meta.url, 'scripts/apply_images.py');

const hasResources = (spec: Spec): boolean =>
  [spec.flavors, spec.networks, spec.aggregates, listQuotas(spec)].some(({ length }) => length > 0);
const hasImages = ({ images }: Spec): boolean => images.length > 0;

const component = (kind: string, isUsed: (spec: Spec) => boolean = () => true): Dependency<Spec> => ({
  kind,
  ref: (spec) => (isUsed(spec) ? `${spec.controlPlaneRef}-${kind.toLowerCase()}` : undefined),
});

const passwordGenerators = ({ accounts }: Spec): SecretGenerators =>
  Object.fromEntries(accounts.map(({ name }) => [name, passwordGenerator(32)]));

const passwords: ManagedResource<Spec> = generatedSecret<Spec>({
  id: 'passwords',
  keys: passwordGenerators,
  retain: false,
  rotate: { target: 'passwords' },
  // The password of a removed account is dropped, so that it does not become valid again with a new account.
  renewal: (scope) => {
    const desired = passwordGenerators(scope.cr.spec);
    const ref = { namespace: scope.namespace, name: passwords.name(scope) };
    const existing = Object.keys(scope.lookup.get(Builtin.Secret, ref)?.digests ?? {});
    const changes = [
      ...Object.entries(desired).filter(([key]) => !existing.includes(key)),
      ...existing.filter((key) => !Object.hasOwn(desired, key)).map((key) => [key, { generate: 'none' }] as const),
    ];
    const reason = 'updating the passwords for the current list of accounts';
    return changes.length === 0 ? {} : { reason, keys: Object.fromEntries(changes) };
  },
});

/** Withholds the Secret of an account that needs the public endpoints, until they exist. */
function checkExposure(scope: Scope, name: string) {
  const account = scope.cr.spec.accounts.find((each) => each.name === name);
  if (account?.interface !== 'public' || getKeystone(scope)?.spec?.publicEndpoint !== undefined) return undefined;
  const { object, ...involvedObject } = scope.dependency('controlPlane');
  const problem = `spec.accounts[${name}]: interface is public, but Keystone has no public endpoint`;
  const message = `${problem}. Set spec.endpoints.public in the control plane, or use the interface internal`;
  return {
    blocked: isSettled(object)
      ? { reason: 'EntryRejected', message, involvedObject: { kind: scope.kind, name: scope.name }, stalled: true }
      : { reason: 'DependencyNotReady', message: `${problem} yet`, involvedObject },
  };
}

const accountSecrets = resourcePerName<Spec>({
  id: 'account',
  names: ({ accounts }) => accounts.map(({ name }) => name),
  resourceFor: (id, name) =>
    configSecret<Spec>({
      id,
      blocker: (scope) => checkKeystoneExists(scope) ?? checkExposure(scope, name),
      files: (scope) => {
        const [keystone, account] = [getKeystone(scope), scope.cr.spec.accounts.find((each) => each.name === name)];
        if (keystone === undefined || account === undefined) return {};
        const entry = { ...account, user: accountUser(scope, name) };
        const files = renderClientFiles(keystone, { [name]: entry }, passwords.name(scope));
        // K-ORC and Cluster API read the CA from the key `cacert`.
        return { ...files, ...(files['ca.crt'] && { cacert: files['ca.crt'] }) };
      },
    }),
});

const config = configSecret<Spec>({
  id: 'config',
  blocker: checkKeystoneExists,
  files: (scope) => {
    const keystone = getKeystone(scope);
    return {
      ...(keystone && renderCAFile(keystone)),
      // A request can be several times as large as the spec, and a Secret holds 1 MiB.
      'identity.json.gz.base64': [compressJson(buildIdentityRequest(scope))],
      'resources.json.gz.base64': [compressJson(buildResourcesRequest(scope))],
      'images.json.gz.base64': [compressJson(buildImagesRequest(scope))],
    };
  },
});

const identityJob = inventoryJob({
  id: 'identity',
  request: buildIdentityRequest,
  dependencies: () => [],
  inputs: (scope) => {
    const secret = passwords.name(scope);
    const digests = scope.cr.spec.accounts.map(({ name: key }) => secretDigest(scope, { secret, key }));
    return { 'account-password': scope.digest(digests.join()) };
  },
  container: (scope) => {
    const container = inventoryContainer(scope, identityScript, 'identity');
    return { ...container, mounts: [...container.mounts, { path: '/etc/passwords', secret: passwords.name(scope) }] };
  },
});

interface Refusal {
  readonly reason: string;
  readonly listEntries: (scope: Scope) => readonly string[];
  readonly advice: string;
}

const refusedRoles: Refusal = {
  reason: 'RoleNotAllowed',
  listEntries: listRefusedAssignments,
  advice:
    'Remove the role, or ask the administrator of the operator to add it to the Helm value clouds.allowedRoles (--allowed-roles)',
};

const refusedQuotas: Refusal = {
  reason: 'EntryRejected',
  listEntries: listRefusedQuotas,
  advice: 'Remove volumes, snapshots and volumeSize, or set spec.cinder in the control plane',
};

/** Reports the entries that a Job does not receive, once it has applied all others. */
function withRefusal(job: ManagedResource<Spec>, { reason, listEntries, advice }: Refusal): ManagedResource<Spec> {
  return withReport(job, (scope, { completed, nonBlocking }) => {
    const entries = [...new Set(listEntries(scope))];
    if (entries.length === 0 || !(completed || nonBlocking)) return undefined;
    return {
      health: 'failed',
      stalled: true,
      reason,
      message: `${entries.slice(0, 4).join('; ')}. ${advice}`,
      involvedObject: { kind: scope.kind, name: scope.name },
      impact: { completed: true, nonBlocking: false },
    };
  });
}

const resourcesJob = inventoryJob({
  id: 'resources',
  request: buildResourcesRequest,
  dependencies: (scope) => ['compute', 'network', ...(hasCinder(scope) ? ['volume'] : [])],
  // Neutron rejects a network until the control plane has its physical network and its VLAN range.
  inputs: (scope) => {
    const neutron: StoredResource<{ providerNetworks?: unknown }> | undefined = scope.dependency('network').object;
    return { 'provider-networks': unkeyedHash(JSON.stringify(neutron?.spec?.providerNetworks ?? [])) };
  },
  // The quotas need the projects.
  follows: identityJob,
  container: (scope) => inventoryContainer(scope, resourcesScript, 'resources'),
});

/** Downloads use the proxy of Glance. With its own field, a spec could open the egress policy for any address. */
const getGlance = (scope: Scope) => (scope.hasDependency('image') ? scope.dependency('image').object : undefined);

const egress = egressNetworkPolicy<Spec>({ proxy: (scope) => httpProxyOf(getGlance(scope)) });
const egressGate = waitingFor<Spec>(
  'egress-policy',
  ({ scope }) => findUnsettled(scope, [egress]) && 'its egress policy',
);

const imagesJob = inventoryJob({
  id: 'images',
  request: buildImagesRequest,
  dependencies: () => ['image'],
  container: (scope) => {
    const container = inventoryContainer(scope, imagesScript, 'images');
    const glance = getGlance(scope);
    return { ...container, env: { ...container.env, ...sharedProxyEnv(glance) }, caBundle: sharedCABundle(glance) };
  },
});

const onlyIf = (isNeeded: (spec: Spec) => boolean, job: ManagedResource<Spec>) =>
  optionalResource(job, ({ cr }) => (isNeeded(cr.spec) ? undefined : 'The spec has no entries for this Job'));

const revokeJob = jobResource<Spec>({
  id: 'revoke',
  inputs: ({ cr }) => ({ uid: cr.metadata.uid ?? '' }),
  container: (scope) => inventoryContainer(scope, identityScript),
});

export const openStackInventory = defineKind(
  {
    operator: openStackOperator,
    kind: 'OpenStackInventory',
    plural: 'openstackinventories',
    shortNames: ['osinventory'],
    description:
      'OpenStackInventory declares the flavors, images, provider networks, host aggregates, projects and client accounts of a cloud.',
    spec: inventorySpec,
    rules: inventoryRules,
    minimalSpec: { controlPlaneRef: 'cloud' },
    sizeAdvice: 'Split the inventory: declare the new entries in another OpenStackInventory',
  },
  withDataGuards<Spec, string>([{ writers: ['identity', 'resources', 'images'], fields: [controlPlaneRefField] }], {
    version: 1,
    podDefaults: inheritOverrides('inventory'),
    dependencies: {
      // This reference stops the deletion of the control plane before it has removed any service.
      controlPlane: { kind: 'OpenStackControlPlane', ref: ({ controlPlaneRef }) => controlPlaneRef },
      identity: component('Keystone'),
      image: component('Glance', hasImages),
      compute: component('Nova', hasResources),
      network: component('Neutron', hasResources),
      volume: component('Cinder', (spec) => listQuotas(spec).some(({ service }) => service === 'block_storage')),
    },
    steps: {
      SecretsReady: {
        actor: 'createSecrets',
        description: 'The egress policy, the passwords of the accounts and the configuration of the Jobs exist.',
        completeWhen: 'Secrets exist',
        resources: [egress, passwords, config],
      },
      IdentityApplied: {
        actor: 'applyIdentity',
        description: 'The projects, accounts and role assignments match the spec, and each account has its Secret.',
        completeWhen: 'identity Job succeeded',
        resources: [accountSecrets, withRefusal(identityJob, refusedRoles)],
      },
      ResourcesApplied: {
        actor: 'applyResources',
        description: 'The flavors, networks, host aggregates and quotas match the spec.',
        completeWhen: 'resources Job succeeded',
        order: { after: 'SecretsReady' },
        resources: [onlyIf(hasResources, withRefusal(resourcesJob, refusedQuotas))],
      },
      ImagesApplied: {
        actor: 'applyImages',
        description: 'The images are active and have the declared checksums.',
        completeWhen: 'images Job succeeded',
        order: { after: 'SecretsReady' },
        resources: [onlyIf(hasImages, withGates(imagesJob, egressGate))],
      },
    },
    cleanUp: [
      {
        ...cleanupJob(revokeJob, {
          dependency: 'identity',
          setupJobId: identityJob.id,
          messagePrefix: 'The operator did not revoke the accounts and role assignments',
        }),
        removes: 'Keystone accounts and role assignments',
      },
    ],
  }),
);
