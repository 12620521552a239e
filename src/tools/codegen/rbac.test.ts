// @module-tag slow
import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, createTestCluster } from '../../../test/support/test-cluster.ts';
import type { KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type ResourceType } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { leaderElectionRules, operatorNamespaceRules, buildRbacRules, type PolicyRule } from './rbac.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';

const { namespaced, clusterScoped } = buildRbacRules(kinds);
const rules = [...namespaced, ...clusterScoped];
const all = [...rules, ...operatorNamespaceRules(openStackOperator)];

describe('the RBAC rules', () => {
  it('contain no wildcards, empty lists or duplicates', () => {
    for (const { apiGroups, resources, verbs } of all) {
      for (const list of [apiGroups, resources, verbs]) {
        expect(list.length).toBeGreaterThan(0);
        expect(new Set(list).size).toBe(list.length);
        expect(list.join()).not.toContain('*');
      }
    }
    const pairs = rules.flatMap((rule) => rule.resources.map((name) => `${rule.apiGroups[0]}/${name}`));
    expect(new Set(pairs).size).toBe(pairs.length);
  });

  it('allow no privilege escalation', () => {
    const verbs = new Set(all.flatMap((rule) => rule.verbs));
    expect([...verbs].sort()).toEqual(['create', 'delete', 'get', 'list', 'patch', 'update', 'watch']);
    // Without the verbs `bind` and `escalate`, the operator can grant only permissions that it has.
    const sensitive = all
      .flatMap(({ resources }) => resources)
      .filter((name) => /^(pods\/|serviceaccounts|nodes\/|role|clusterrole|bindings)/.test(name));
    expect(sensitive.toSorted()).toEqual(['rolebindings', 'roles', 'serviceaccounts']);
  });

  it('allow Nodes only to be listed and watched', () => {
    expect(all.filter(({ resources }) => resources.includes('nodes')).map(({ verbs }) => verbs)).toEqual([
      ['list', 'watch'],
    ]);
  });

  it('do not allow replacing Pods or objects that hold data', () => {
    const verbsOf = (name: string) => rules.find((rule) => rule.resources.includes(name))?.verbs;
    // An admission policy limits `create` to dry runs, and `patch` to the detachment of a terminating Pod.
    expect(verbsOf('pods')).toEqual(['list', 'watch', 'create', 'patch', 'delete']);
    expect(verbsOf('persistentvolumeclaims')).not.toContain('update');
    expect(verbsOf('secrets')).not.toContain('update');
  });

  it("allow only reading the operator's own CRDs", () => {
    const rule = rules.filter(({ resources }) => resources.includes('customresourcedefinitions'));
    expect(rule.map(({ verbs }) => verbs)).toEqual([['get']]);
    expect(rule[0]?.resourceNames).toEqual(kinds.map(({ type }) => `${type.plural}.openstack.k8s.io`).sort());
  });

  it('allow no cluster-scoped writes except token and access reviews', () => {
    const mutating = clusterScoped.filter(({ verbs }) =>
      verbs.some((verb) => !['get', 'list', 'watch'].includes(verb)),
    );
    expect(mutating.flatMap(({ resources }) => resources)).toEqual(['tokenreviews', 'subjectaccessreviews']);
  });

  it("restrict every verb except create to named objects in the operator's namespace", () => {
    for (const rule of operatorNamespaceRules(openStackOperator)) {
      if (!rule.verbs.includes('create')) expect(rule.resourceNames?.length).toBeGreaterThan(0);
    }
  });
});

interface Request {
  readonly verb: string;
  readonly type: ResourceType;
  readonly subresource?: string | undefined;
  /** The namespace of the request. Undefined for a request across all namespaces. */
  readonly namespace: string | undefined;
}

/** The permissions of an installation: either a ClusterRole, or only a Role in one namespace. */
interface Installation {
  readonly rules: readonly PolicyRule[];
  readonly onlyNamespace?: string;
}

/** Returns true if an API server with only these rules would authorize the request. */
function isAllowed({ rules, onlyNamespace }: Installation, { verb, type, subresource, namespace }: Request): boolean {
  const name = subresource === undefined ? type.plural : `${type.plural}/${subresource}`;
  return (
    (onlyNamespace === undefined || (type.namespaced && namespace === onlyNamespace)) &&
    rules.some(
      (rule) => rule.apiGroups.includes(type.group) && rule.resources.includes(name) && rule.verbs.includes(verb),
    )
  );
}

/** Wraps a client so that it has only the installation's permissions, and records the allowed and denied requests. */
function restrictedClient(
  installation: Installation,
  client: KubeClient,
  deniedRequests: Set<string>,
  allowedRequests: Set<string>,
): KubeClient {
  const authorize = async (request: Request): Promise<void> => {
    const name = `${request.verb} ${request.type.plural}${request.subresource === undefined ? '' : `/${request.subresource}`}`;
    if (!isAllowed(installation, request)) {
      deniedRequests.add(name);
      throw new ApiError('Forbidden', `cannot ${name}`, { code: 403 });
    }
    allowedRequests.add(name);
  };
  return {
    get: async (type, ref, options) => (
      await authorize({ verb: 'get', type, namespace: ref.namespace }),
      client.get(type, ref, options)
    ),
    list: async (type, options) => (
      await authorize({ verb: 'list', type, namespace: options?.namespace }),
      client.list(type, options)
    ),
    watch: (type, options) => {
      if (!isAllowed(installation, { verb: 'watch', type, namespace: options.namespace }))
        deniedRequests.add(`watch ${type.plural}`);
      return client.watch(type, options);
    },
    create: async (type, object, options) => (
      await authorize({ verb: 'create', type, namespace: object.metadata.namespace }),
      client.create(type, object, options)
    ),
    apply: async (type, object, options) => {
      // An apply requires `patch`. It also requires `create` if the object does not exist yet.
      const { namespace, resourceVersion } = object.metadata;
      await authorize({ verb: 'patch', type, namespace });
      if (resourceVersion === '1') await authorize({ verb: 'create', type, namespace });
      return client.apply(type, object, options);
    },
    replace: async (type, object, options) => {
      await authorize({
        verb: 'update',
        type,
        subresource: options?.subresource,
        namespace: object.metadata.namespace,
      });
      return client.replace(type, object, options);
    },
    mergePatch: async (type, ref, patch, options) => {
      await authorize({ verb: 'patch', type, subresource: options?.subresource, namespace: ref.namespace });
      return client.mergePatch(type, ref, patch, options);
    },
    delete: async (type, ref, options) => (
      await authorize({ verb: 'delete', type, namespace: ref.namespace }),
      client.delete(type, ref, options)
    ),
  };
}

describe('the RBAC rules are sufficient', () => {
  it.each([
    { with: 'cluster-wide permissions', rules: all, options: {}, denied: [] },
    {
      with: 'only a Role in one namespace',
      rules: [...namespaced, ...leaderElectionRules(openStackOperator)],
      onlyNamespace: namespace,
      options: { namespace, ownNamespace: namespace },
      // The requests that this installation is expected to deny. The operator must keep working without them.
      denied: ['get customresourcedefinitions', 'get namespaces', 'list nodes', 'list storageclasses'],
    },
  ])(
    'for deployment, drift correction, rotation, resizing, PVC relabeling and deletion with $with',
    async ({ options, denied, ...installation }) => {
      const harness = await createTestCluster();
      const deniedRequests = new Set<string>();
      const allowedRequests = new Set<string>();
      await harness.start({
        ...options,
        client: restrictedClient(installation, harness.world.client(), deniedRequests, allowedRequests),
      });
      const resources = ['MariaDB', 'Memcached', 'Keystone'] as const;
      const storageClass = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'fast' } };
      await harness.admin.create(Builtin.StorageClass, {
        ...storageClass,
        provisioner: 'test',
        allowVolumeExpansion: true,
      });
      const storage = { storage: { storageClassName: 'fast' } };
      for (const kind of resources)
        await harness.apply(kind, kind.toLowerCase(), {
          deletionPolicy: 'Delete',
          ...(kind === 'MariaDB' ? storage : {}),
        });
      const ready = () => resources.every((kind) => isReady(harness.cr(kind, kind.toLowerCase())));
      expect(await harness.clock.advanceUntil(ready)).toBe(true);

      const ref = (name: string) => ({ namespace, name });
      const annotationPatch = (value: Record<string, string>) => ({ metadata: { annotations: value } });
      await harness.admin.mergePatch(Builtin.Deployment, ref('keystone-api'), { spec: { replicas: 3 } });
      await harness.admin.mergePatch(Builtin.Secret, ref('keystone-fernet-keys'), { metadata: { labels: null } });
      await harness.admin.mergePatch(Builtin.Service, ref('memcached'), { metadata: { labels: null } });
      await harness.admin.mergePatch(
        harness.typeOf('Keystone'),
        ref('keystone'),
        annotationPatch({ 'openstack.k8s.io/rotate': 'db-password=1' }),
      );
      await harness.admin.mergePatch(harness.typeOf('MariaDB'), ref('mariadb'), {
        spec: { storage: { size: '20Gi' } },
      });
      await harness.clock.advance(120_000);
      expect(await harness.clock.advanceUntil(ready)).toBe(true);

      // Remove the PVC's labels so that it drops out of the operator's cache. This forces the operator to `get` the PVC
      // by name.
      await harness.admin.mergePatch(Builtin.PersistentVolumeClaim, ref('data-mariadb-0'), {
        metadata: { labels: null },
      });
      await harness.clock.advance(120_000);
      expect(await harness.clock.advanceUntil(ready)).toBe(true);
      expect(harness.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.labels).toBeDefined();

      for (const kind of [...resources].reverse()) {
        await harness.admin.delete(harness.typeOf(kind), ref(kind.toLowerCase()));
        const isDeleted = await harness.clock.advanceUntil(() => harness.cr(kind, kind.toLowerCase()) === undefined);
        expect([kind, isDeleted, conditionOf(harness.cr(kind, kind.toLowerCase()), 'Ready')?.message]).toEqual([
          kind,
          true,
          undefined,
        ]);
      }
      harness.stop();
      expect([...deniedRequests].sort()).toEqual(denied);
      expect([...allowedRequests]).toEqual(
        expect.arrayContaining([
          'get persistentvolumeclaims',
          'delete statefulsets',
          'delete persistentvolumeclaims',
          'delete jobs',
          'update keystones/status',
        ]),
      );
    },
  );
});
