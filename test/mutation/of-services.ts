import { parts, type Defect } from './defect.ts';

/** Of what is particular to a service of OpenStack, or to OVN. */
export const ofServices: readonly Defect[] = [
  {
    name: 'the schema is made without a configuration',
    wrong: 'The Job has no configuration file, and so no connection to a database.',
    in: 'src/machines/placement.ts',
    changes: [
      [
        '          mounts: mounts(scope),\n        }),\n      }),\n      Deployed',
        '          mounts: [],\n        }),\n      }),\n      Deployed',
      ],
    ],
    seenBy: [
      'src/machines/kolla.test.ts',
      'every Pod of every kind',
      'has every file below /etc that its commands, or the files they read, name: mounted, or in the image',
    ],
  },
  {
    name: 'Keystone has no keys for its tokens',
    wrong: 'Without fernet keys no token is issued; with keys of its own each replica issues what no other opens.',
    in: 'src/machines/keystone.ts',
    changes: [
      [
        "{ at: '/etc/keystone/fernet-keys', secret: childName(scope, 'fernet-keys') }",
        "{ at: '/etc/keystone/fernet-keys', empty: true }",
      ],
    ],
    seenBy: [
      'src/machines/keystone.test.ts',
      'the keys of Keystone',
      'of fernet_tokens lie where keystone.conf says, the same for each Pod that opens one',
    ],
  },
  {
    name: 'Keystone is told of its database by a variable',
    wrong:
      'A connection string in the environment is not what keystone.conf reads, and shows the password to who reads Pods.',
    in: 'src/machines/keystone.ts',
    changes: [['      database: databaseSection(database),\n', '']],
    seenBy: [
      'src/machines/keystone.test.ts',
      'the configuration of Keystone',
      'speaks to its own database with its own user',
    ],
  },
  {
    name: 'the catalog is written without a look',
    wrong: 'Each run of the Job makes another service and other endpoints; then every lookup by name finds several.',
    in: `${parts}/openstack/identity-script.ts`,
    changes: [
      [
        '        found = self.only(kind, query)\n        if found is None:',
        '        found = None\n        if found is None:',
      ],
      ['            if not here:', '            if True:'],
    ],
    suite: 'values',
    seenBy: [
      'test/config-escaping/catalog.test.ts',
      'the entry of a service',
      'is one user with its role, one service, and one endpoint for each interface, however often it is made',
    ],
  },
  {
    name: 'what Keystone refuses is passed over',
    wrong: 'With `|| true` behind it the Job succeeds, whatever was refused.',
    in: `${parts}/openstack/catalog.ts`,
    changes: [
      [
        "command: [bin('python3'), '/etc/catalog/catalog.py', verb],",
        "command: ['sh', '-c', `${bin('python3')} /etc/catalog/catalog.py ${verb} || true`],",
      ],
    ],
    suite: 'values',
    seenBy: [
      'test/config-escaping/catalog.test.ts',
      'the entry of a service',
      'ends with an error where the password of admin is another',
    ],
  },
  {
    name: 'services have no user that may ask Keystone',
    wrong: 'Without a role on the project of the services nobody can validate a token.',
    in: `${parts}/openstack/catalog.ts`,
    changes: [
      [`        keystone.request("PUT", f"{roles}/{found['id']}")\n`, ''],
      ['        login(wanted["auth_url"], name, password, "service").get_token()\n', '        pass\n'],
    ],
    suite: 'values',
    seenBy: [
      'test/config-escaping/catalog.test.ts',
      'the entry of a service',
      'is one user with its role, one service, and one endpoint for each interface, however often it is made',
    ],
  },
  {
    name: 'there is no project for the users of services',
    wrong: 'keystone-manage bootstrap makes none, and without it no service has a user.',
    in: `${parts}/openstack/bootstrap.ts`,
    changes: [
      [
        'keystone.want("project", "name=service&domain_id=default", {\n    "name": "service", "domain_id": "default", "description": "Users of the OpenStack services",\n})\n',
        '',
      ],
    ],
    suite: 'values',
    seenBy: [
      'test/config-escaping/catalog.test.ts',
      'the bootstrap of Keystone',
      'leaves the project in which the users of the services are, and one identity service, however often it runs',
    ],
  },
  {
    name: 'OVN’s databases listen on a socket only',
    wrong: 'ovsdb-server listens on no port by itself: nobody outside of the Pod reaches it.',
    in: 'src/machines/ovnnetwork.ts',
    changes: [[' --remote=${remote}', '']],
    seenBy: [
      'src/machines/ovnnetwork.test.ts',
      'the database server of nb-db',
      'listens where its Service leads: by itself it has a socket only',
    ],
  },
  {
    name: 'northd is told by variables where the databases are',
    wrong: 'northd reads its arguments only, and waits on sockets that are not there.',
    in: 'src/machines/ovnnetwork.ts',
    changes: [
      [
        "                  `--ovnnb-db=${addressOf(scope, north) ?? ''}`,\n                  `--ovnsb-db=${addressOf(scope, south) ?? ''}`,\n",
        '',
      ],
      [
        "                env: { OVS_RUNDIR: '/run/ovn' },\n                mounts: [",
        "                env: { OVS_RUNDIR: '/run/ovn', OVN_NB_DB: addressOf(scope, north) ?? '', OVN_SB_DB: addressOf(scope, south) ?? '' },\n                mounts: [",
      ],
    ],
    seenBy: [
      'src/machines/ovnnetwork.test.ts',
      'northd',
      'is told by its arguments where both databases are: it reads no environment',
    ],
  },
  {
    name: 'networks end before the nodes',
    wrong: 'OVN’s databases and northd alone carry no packet: nothing of it runs on a node.',
    in: 'src/machines/ovnnetwork.ts',
    changes: [
      [
        '  unless: (scope) => unaddressed(scope, south),\n});\n',
        '  unless: (scope) => unaddressed(scope, south),\n}).slice(0, 1);\n',
      ],
    ],
    seenBy: [
      `${parts}/nodes/ovn-node.test.ts`,
      'a network is carried to nodes by Open vSwitch and ovn-controller: databases alone carry nothing',
    ],
  },
  {
    name: 'Neutron is told by variables where OVN is',
    wrong: 'The OVN driver reads its connections from the section [ovn] of ml2_conf.ini.',
    in: 'src/machines/neutron.ts',
    changes: [
      ["        ...ovnSection(networkOf(scope), 'nb', 'sb'),\n", ''],
      [
        "env: { OS_NEUTRON_CONFIG_DIR: '/etc/neutron' },",
        "env: { OS_NEUTRON_CONFIG_DIR: '/etc/neutron', OVN_NB_CONNECTION: networkOf(scope).northboundDBAddresses ?? '' },",
      ],
    ],
    seenBy: [
      'src/machines/neutron.test.ts',
      'Neutron',
      'finds the databases of OVN by ml2_conf.ini, where its driver looks',
    ],
  },
  {
    name: 'cell0 is mapped after its schema was to be made',
    wrong: 'db sync passes over a cell0 that is not mapped and ends well: its database stays empty.',
    in: `${parts}/openstack/cell-scripts.ts`,
    changes: [
      ['manage api_db sync \\\\\n', 'manage api_db sync + db sync \\\\\n'],
      ["?{query}' \\\\\n  + db sync\n`;", "?{query}'\n`;"],
    ],
    seenBy: [
      `${parts}/openstack/cell-scripts.test.ts`,
      'the schemas of Nova',
      'are made in all three databases: that of cell0 is passed over without a word while cell0 is not mapped',
    ],
  },
  {
    name: 'the cell is created without a look',
    wrong: 'A second run of the Job fails for ever, or makes a second cell of the same name.',
    in: `${parts}/openstack/cell-scripts.ts`,
    changes: [['if [ -z "$found" ]; then', 'if true; then']],
    seenBy: [
      `${parts}/openstack/cell-scripts.test.ts`,
      'the cell',
      'is made once, however often that is asked for, and its UUID is said each time',
    ],
  },
  {
    name: 'computes are never mapped to their cell',
    wrong: 'Without discover_hosts a compute reports, and never gets a server.',
    in: `${parts}/openstack/cell-scripts.ts`,
    changes: [['manage cell_v2 discover_hosts --cell_uuid "$CELL_UUID" $by + ', 'manage ']],
    seenBy: [
      `${parts}/openstack/cell-scripts.test.ts`,
      'the computes',
      'are mapped to their cell, those too that report late',
    ],
  },
  {
    name: 'no Job maps computes',
    wrong: 'Computes that come later are known to nobody.',
    in: `${parts}/nodes/nova-hosts.ts`,
    changes: [["['hosts'] === ''\n", "['hosts'] !== 'none'\n"]],
    seenBy: [
      `${parts}/nodes/nova-node.test.ts`,
      'the Job that maps computes',
      'stands for the nodes whose compute is ready',
    ],
  },
  {
    name: 'a compute is taken for gone while its Pod is being made',
    wrong: 'A rollout takes it out of Nova and its aggregates, and it has to be mapped anew.',
    in: `${parts}/nodes/nova-hosts.ts`,
    changes: [['gone(scope).length === 0 || !part.isComplete(scope)', 'gone(scope).length === 0']],
    seenBy: [
      `${parts}/nodes/nova-hosts.test.ts`,
      'a compute that is gone',
      'may come back while a node that is selected has no Pod yet',
    ],
  },
  {
    name: 'all parts of Nova share the database',
    wrong: 'A compute, where servers of users run, has the password of the database.',
    in: `${parts}/openstack/nova-files.ts`,
    changes: [
      [
        "    'nova-compute.conf': osloConfig('nova.conf', extra, {\n",
        "    'nova-compute.conf': osloConfig('nova.conf', extra, {\n      database: databaseSection(database, named(databases.cell)),\n",
      ],
    ],
    seenBy: [
      `${parts}/nodes/nova-node.test.ts`,
      'a compute on a node',
      'of kvm has no way to a database: whoever broke out of a server would have it',
    ],
  },
  {
    name: 'a read-only root without room to write',
    wrong: 'Locks and temporary files have no place, and the program ends as it begins.',
    in: `${parts}/pods/program.ts`,
    changes: [[", { at: '/tmp', empty: true }];", '];']],
    seenBy: [
      'src/machines/kolla.test.ts',
      'every Pod of every kind',
      'may write wherever it is told to: its own root is read-only',
    ],
  },
  {
    name: 'two Pods for one volume',
    wrong: 'With a rolling update the new Pod waits for the volume, and the old one for the new Pod.',
    in: 'src/machines/glance.ts',
    changes: [["            strategy: 'Recreate',\n", '']],
    seenBy: ['src/machines/kolla.test.ts', 'every Pod of every kind', 'leaves its volume before the next one takes it'],
  },
  {
    name: 'an API is sent requests before it answers',
    wrong: 'Without a readiness probe a Pod counts as soon as its process runs.',
    in: `${parts}/pods/uwsgi.ts`,
    changes: [
      ['    ...probes,\n', ''],
      ['    ...(asks ? asksDatabase(probes) : {}),\n', ''],
    ],
    seenBy: [
      'src/machines/kolla.test.ts',
      'every Pod of every kind',
      'is asked whether it is ready before anybody is sent to it, by a port or a program of its own',
    ],
  },
  {
    name: 'an API listens for itself',
    wrong: 'On the loopback of its Pod neither the Service nor a probe reaches it.',
    in: `${parts}/pods/uwsgi.ts`,
    changes: [['`0.0.0.0:${part.port}`', '`127.0.0.1:${part.port}`']],
    seenBy: [
      'src/machines/kolla.test.ts',
      'every Pod of every kind',
      'logs in to the project of the services, seals what it caches, and listens for others',
    ],
  },
  {
    name: 'the endpoint of Nova has no version',
    wrong: 'Clients take the URL of the catalog as it is, and find no API there.',
    in: 'src/machines/nova.ts',
    changes: [['ports.api)}/v2.1`', 'ports.api)}`']],
    seenBy: [
      'src/machines/kolla.test.ts',
      'every Pod of every kind',
      'stands in the catalog as clients look it up, with the roles that others ask of it',
    ],
  },
  {
    name: 'a schema loses what Pods of the release before still read',
    wrong: 'A rollout is complete while Pods of before finish what they were asked: they fail on the smaller schema.',
    in: `${parts}/data/schema.ts`,
    changes: [['.find(isLeaving)', '.find(() => false)']],
    seenBy: [
      'src/machines/contract.test.ts',
      'A release that takes something away from the schema',
      'does so once no Pod of the one before is left, and has no way back then',
    ],
  },
  {
    name: 'old programs are put on a schema that they do not read',
    wrong: 'What a release has taken away does not come back with its predecessor.',
    in: `${parts}/data/schema.ts`,
    changes: [[" || jobs[contractID]?.['release'] === newest", '']],
    seenBy: [
      'src/machines/contract.test.ts',
      'A release that takes something away from the schema',
      'does so once no Pod of the one before is left, and has no way back then',
    ],
  },
];
