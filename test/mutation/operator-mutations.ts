import type { Mutation } from './mutation.ts';

/**
 * Source code changes that each introduce one known bug of OpenStack operators. Each change must fail a Vitest test
 * that is marked as its detector.
 */
export const operatorMutations: readonly Mutation[] = [
  {
    id: 'container-without-command',
    description: 'A container has no command. The entrypoint of a Kolla image exits without a config.json.',
    edits: [{ before: 'image: $$$,', code: 'command: [...$OPTIONS.$COMMAND],', after: '...(' }],
  },
  {
    id: 'kolla-without-config-strategy',
    description: 'KOLLA_CONFIG_STRATEGY is not set, so kolla_start exits before it starts the service.',
    edits: [{ code: "KOLLA_CONFIG_STRATEGY: 'COPY_ALWAYS'," }],
  },
  {
    id: 'mariadb-root-password-not-set',
    description: 'MariaDB starts without its init file, so root has no password or keeps an old one.',
    edits: [{ code: '--init-file=/etc/mariadb/$FILE.sql' }],
  },
  {
    id: 'mariadb-replicas-without-galera',
    description: 'Validation accepts several MariaDB replicas without Galera. Each replica has its own data.',
    edits: [{ before: '|| !has(self.replicas) || self.replicas <= 1', replacement: ' || true' }],
  },
  {
    id: 'ovn-replicas-without-raft',
    description: 'Validation accepts several OVN database replicas without Raft. Each replica has its own data.',
    edits: [
      { before: '|| (', code: 'self.northboundDBReplicas <= 1 && self.southboundDBReplicas <= 1', replacement: 'true' },
    ],
  },
  {
    id: 'rollout-ignores-unavailable-member',
    description: 'A rollout replaces a cluster member while another one is unavailable, so the cluster loses quorum.',
    edits: [
      {
        code: '|| $UNAVAILABLE.length > 1) return undefined; if ($UNAVAILABLE.length === 1) return $$$;',
        replacement: ') return undefined;',
      },
    ],
  },
  {
    id: 'loss-of-all-volumes-ignored',
    description:
      'The loss of all Galera volumes is treated as a member replacement. The cloud continues with an empty database.',
    edits: [{ before: '// mutation-site: loss-of-all-volumes-ignored if (', code: '!$HAS_DATA ||' }],
  },
  {
    id: 'observed-generation-ignored',
    description: 'A rollout is reported as complete before the StatefulSet controller has observed the new spec.',
    edits: [
      {
        code: '$IS_OBSERVED &&',
        after: 'updatedReplicas === $DESIRED && replicas === $DESIRED && readyReplicas === $DESIRED',
      },
    ],
  },
  {
    id: 'existing-object-not-updated',
    description: 'An existing object is never updated, so a new image, size or configuration is not rolled out.',
    edits: [
      {
        before: '// mutation-site: existing-object-not-updated if ($$$) return { $$$, ...$HEALTH,',
        code: '$$$',
        after: '}',
      },
    ],
  },
  {
    id: 'owner-is-not-controller',
    description: 'The owner reference is not a controller reference, so another controller can adopt the object.',
    edits: [
      { before: '// mutation-site: owner-is-not-controller', code: 'controller: true, blockOwnerDeletion: true,' },
    ],
  },
  {
    id: 'rabbitmq-definitions-not-loaded',
    description: 'RabbitMQ does not load its definitions at startup, so a password rotation locks out every service.',
    edits: [{ code: "'load_definitions = $$$'," }],
  },
  {
    id: 'database-password-not-updated',
    description: 'CREATE USER IF NOT EXISTS runs without ALTER USER, so a rotated password is never applied.',
    edits: [{ code: "`';\\nALTER USER ${$ACCOUNT} `, ...($$$),", replacement: `"'",` }],
  },
  {
    id: 'job-not-rerun',
    description: 'A completed Job does not run again when its inputs change.',
    edits: [{ before: '// mutation-site: job-not-rerun const $IS_CURRENT = $$$', code: '&& $$$', after: ';' }],
  },
  {
    id: 'failed-job-not-retried',
    description: 'A failed Job is never replaced.',
    edits: [
      {
        before: '// mutation-site: failed-job-not-retried return',
        code: '$$$ ? { ...$FAILURE, $$$ } : $$$',
        after: ';',
        replacement: '$FAILURE',
      },
    ],
  },
  {
    id: 'db-sync-without-config',
    description: 'The db-sync Job has no configuration file, so it cannot connect to the database.',
    edits: [
      {
        before: '// mutation-site: db-sync-without-config return { ...$DEFAULTS,',
        after: '...',
        replacement: ' mounts: [], ',
      },
    ],
  },
  {
    id: 'fernet-keys-not-mounted',
    description: 'The Fernet keys are not mounted at the key repository, so Keystone cannot issue tokens.',
    edits: [
      {
        code: "'/etc/keystone/fernet-keys'",
        after: ", $SECRET: $CHILD_NAME($CONTEXT, 'fernet-keys')",
        replacement: "'/etc/keystone/unused'",
      },
    ],
  },
  {
    id: 'keystone-without-database',
    description: 'keystone.conf has no [database] section.',
    edits: [{ after: "token: { provider: 'fernet'", replacement: 'database: {}, ' }],
  },
  {
    id: 'catalog-entries-duplicated',
    description:
      'The catalog Job does not look for existing entries, so each run creates another service and more endpoints.',
    edits: [
      {
        before: '$FOUND =',
        code: 'self.$FIND($$$)',
        after: 'if $FOUND is None: print($$$) return self.$REQUEST("POST"',
        replacement: 'None',
      },
      { before: 'if', code: 'not $EXISTING', after: ': self.$REQUEST("POST", "/endpoints"', replacement: 'True' },
    ],
  },
  {
    id: 'catalog-errors-ignored',
    description: 'The catalog Job succeeds even if Keystone rejects its requests.',
    edits: [
      {
        before: '[',
        code: "$BIN('python3'), '/etc/catalog/$SCRIPT.py', $VERB",
        after: ']',
        replacement: "'sh', '-c', `${$BIN('python3')} /etc/catalog/$SCRIPT.py ${$VERB} || true`",
      },
    ],
  },
  {
    id: 'service-user-without-role',
    description: 'A service user has no role on the service project, so the service cannot validate tokens.',
    edits: [
      {
        code: 'self.$REQUEST("PUT", f"{$SCOPE}/users/{$USER[\'id\']}/roles/{$ROLE[\'id\']}")',
        replacement: 'pass',
      },
      { before: 'try:', code: 'authenticate($SESSION)', after: 'except exceptions.Unauthorized:', replacement: 'pass' },
    ],
  },
  {
    id: 'service-project-not-created',
    description: 'The bootstrap Job does not create the service project, so no service user can be created.',
    edits: [{ code: '$KEYSTONE.$ENSURE("project", "name=service&domain_id=default", {$$$})', replacement: 'pass' }],
  },
  {
    id: 'ovsdb-without-tcp-listener',
    description: 'ovsdb-server listens only on Unix sockets, so no other Pod can connect.',
    edits: [
      {
        before: 'fi printf "{"databases": {"%s": {}}, "remotes": {"punix:%s": {}, "',
        code: 'pssl:',
        replacement: 'punix:',
      },
    ],
  },
  {
    id: 'northd-without-databases',
    description: 'ovn-northd does not get the database addresses as arguments and waits for local sockets.',
    edits: [{ code: '`--ovnnb-db=${$$$}`, `--ovnsb-db=${$$$}`,' }],
  },
  {
    id: 'ovn-without-node-agents',
    description: 'Open vSwitch and ovn-controller are not deployed, so no node forwards packets.',
    edits: [
      {
        before: '// mutation-site: ovn-without-node-agents const $AGENTS = $$$',
        after: ';',
        replacement: '.slice(0, 1)',
      },
      // Remove their upgrade stages too, because a stage with an unknown workload fails when the module loads.
      { before: "= [{ name: 'OVS', $$$ }, $$$]", after: ';', replacement: '.slice(2)' },
    ],
  },
  {
    id: 'neutron-without-ovn-connections',
    description: 'The [ovn] section of ml2_conf.ini has no database connections.',
    edits: [{ before: 'ovn: {', code: '...$CONNECTIONS($$$),', after: 'ovn_metadata_enabled' }],
  },
  {
    id: 'cell0-mapped-after-db-sync',
    description: 'db sync runs before cell0 is mapped. It skips cell0 without an error, and that database stays empty.',
    edits: [
      { before: "?{query}'", code: '+ db sync' },
      { before: 'api_db sync', after: '+ cell_v2 map_cell0', replacement: ' + db sync ' },
    ],
  },
  {
    id: 'cell-duplicated',
    description: 'The cell Job does not look for an existing cell, so a second run fails or creates a duplicate.',
    edits: [{ before: 'if', code: 'find_cell_uuid() is None', after: ':', replacement: ' True' }],
  },
  {
    id: 'hosts-not-discovered',
    description: 'discover_hosts never runs, so compute nodes register but receive no instances.',
    edits: [{ code: 'cell_v2 discover_hosts $$$ +' }],
  },
  {
    id: 'host-discovery-job-skipped',
    description: 'The host discovery Job is never created, so new compute nodes are not mapped to the cell.',
    edits: [{ before: '// mutation-site: host-discovery-job-skipped $$$', code: "=== ''", replacement: "!== 'none'" }],
  },
  {
    id: 'compute-removed-during-rollout',
    description:
      'A compute service is deregistered while its Pod is being recreated, which removes it from its aggregates.',
    edits: [{ before: '// mutation-site: compute-removed-during-rollout if ($$$', code: '|| $$$', after: ')' }],
  },
  {
    id: 'compute-has-database-access',
    description: 'The nova-compute configuration contains the database password.',
    edits: [
      { before: 'api_database: $SECTION(' },
      {
        after: 'DEFAULT: { $$$, compute_driver:',
        replacement: "database: $SECTION(getServiceDatabase(scope), 'nova'),",
      },
    ],
  },
  {
    id: 'tmp-not-writable',
    description: 'A container with a read-only root filesystem has no writable /tmp for locks and temporary files.',
    edits: [{ before: '// mutation-site: tmp-not-writable return [$$$,', code: "{ $PATH: '/tmp', $$$ }" }],
  },
  {
    id: 'glance-rolling-update',
    description: 'Glance uses a rolling update, so the new Pod waits forever for the volume of the old Pod.',
    edits: [{ before: "$HAS_VOLUME($SPEC) ? '", code: 'Recreate', after: "' :", replacement: 'RollingUpdate' }],
  },
  {
    id: 'api-without-probes',
    description: 'An API Pod has no readiness probe and receives requests before it can serve them.',
    edits: [{ before: '// mutation-site: api-without-probes', code: '...$PROBES, ...$$$,' }],
  },
  {
    id: 'api-listens-on-loopback',
    description: 'uwsgi listens on the loopback address, which neither the Service nor a probe can reach.',
    edits: [{ before: "'http-socket':", code: '$LISTEN($SCOPE, $$$PORT)', replacement: "'127.0.0.1:' + $$$PORT" }],
  },
  {
    id: 'nova-endpoint-without-version',
    description: 'The Nova endpoint in the catalog has no version, so clients do not find the API.',
    edits: [{ before: "$PATH: '", code: '/v2.1', after: "'" }],
  },
  {
    id: 'contract-ignores-terminating-pods',
    description: 'A contract migration runs while terminating Pods of the previous release still use the old schema.',
    edits: [
      {
        before: '// mutation-site: contract-ignores-terminating-pods $$$ .find(',
        code: '$IS_TERMINATING',
        after: ')',
        replacement: '() => false',
      },
    ],
  },
  {
    id: 'rollback-after-contract',
    description:
      'A rollback is allowed after a contract migration, although the previous release cannot use the schema.',
    edits: [{ before: '// mutation-site: rollback-after-contract if ($$$', code: '|| $$$', after: ')' }],
  },
];
