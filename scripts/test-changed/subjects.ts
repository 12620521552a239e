/** The tests that cover a subject without an import from its folder, and the end-to-end tests of each subject. */

const os = 'src/machines/openstack';
const kinds = `${os}/kinds`;

/**
 * Each row has a glob pattern of sources, and glob patterns of tests in the folder `test`, without `.test.ts`. The gate
 * always runs the reference cloud.
 */
export const subjects: readonly (readonly [sources: string, ...tests: string[]])[] = [
  // The engine
  ['src/{machines/{engine,resources},effects,runtime/{cache,controller,queue}}/**', 'simulation/*', 'scenarios/*'],
  ['src/machines/engine/**', 'model/**/*.sim', 'diagnostics/*', 'operator-upgrade/*', 'compatibility/*'],
  ['src/machines/resources/clustering/**', 'model/clusters.sim', 'e2e/ha/{galera-scaling,scaling}'],
  ['src/machines/resources/data/**', 'e2e/day2/data'],
  ['src/machines/resources/network/**', 'e2e/ip-families/*'],
  ['src/{effects,kube,runtime}/**', 'api-server/{contract,control-plane,request-counts,scenarios,sigkill}'],
  ['src/runtime/server/**', 'monitoring/scrape'],
  ['src/tools/codegen/**', 'api-server/{admission-policy,namespaced,oldest-kubernetes,schema,validation}'],
  ['src/entry/{operator,flags}.ts', 'api-server/{namespaced,sigkill}', 'operator-upgrade/*'],
  ['src/machines/engine/{checkpoint,state-version}.ts', 'e2e/install/{move-from-0.2.0,operator-upgrade}'],

  // The tools
  ['src/{tools/cli/**,entry/plugin*.ts}', 'kubectl/*', 'compatibility/tutorials'],
  ['src/tools/cli/commands/verify/**', 'e2e/verify/verify'],
  ['src/tools/{diagnosis,diagram,markup,playground,web}/**', 'web-ui/*'],
  ['src/tools/diagnosis/**', 'diagnostics/*', 'api-server/outage-reporting'],
  ['src/tools/plan/**', 'api-server/plan*'],
  ['src/{tools/sandbox/**,entry/sandbox.ts}', 'kubectl/*', 'scenarios/*', 'diagnostics/*'],
  ['{src/{library,testing}/**,src/index.ts,examples/**}', 'compatibility/*', 'model/custom-kind.sim'],
  ['examples/redis/**', 'e2e/library/redis'],

  // OpenStack
  [`${os}/**`, 'model/kinds.sim', 'scenarios/reference-cloud.sim', 'compatibility/deployments'],
  [`${os}/**/*.sh`, 'programs/assets'],
  ['src/**/*.py', 'programs/modules'],
  ['src/pods/**', 'programs/{catalog,identity,paging,patched-services,runtime-patches,verify}', 'ceph-check/*'],
  [`${os}/backup/**`, 'e2e/{day2/backup,operations/operations,storage/restore}'],
  [`${os}/kinds/nova/recovery/**`, 'ceph-check/lockout'],
  [`${os}/ceph/**`, 'ceph-check/*', 'e2e/{install/running-instance,storage/control-plane}'],
  [`${os}/clustering/**`, 'simulation/clusters.sim', 'e2e/ha/{nodes,scaling}'],
  [`${os}/config/**`, 'e2e/site/site'],
  [`${os}/credentials/**`, 'model/workflows/*.sim', 'e2e/{day2/disruptions,ha/credentials}'],
  [
    `${os}/{database/**,clients/external-server.ts,restore-state.ts}`,
    'simulation/{data,database-outage}.sim',
    'e2e/{day2/data,day2/reverted-changes,site/external-services}',
  ],
  [`${os}/{inventory,monitor}/**`, 'e2e/smoke/reference-cloud'],
  [`${os}/nodes/**`, 'scenarios/many-nodes.sim', 'api-server/lost-node', 'e2e/{day2/compute-nodes,guest/network}'],
  [`${os}/{patches,pods}/**`, 'e2e/day2/other-releases'],
  [`${os}/{clients,service}/**`, 'simulation/services.sim', 'e2e/day2/outages'],
  [`${os}/tls/**`, 'model/workflows/unattended.sim', 'e2e/{day2/tls,ha/*certificate*}'],
  [`${os}/upgrade/**`, 'model/workflows/*.sim', 'e2e/{day2/release-upgrade,schema-compatibility/schemas}'],
  [`${kinds}/control-plane/**`, 'simulation/{cloud-data,clouds,features}.sim', 'scenarios/control-plane.sim'],
  [`${kinds}/{control-plane/clear-text,keystone/ldap*}.ts`, 'operator-upgrade/clear-text'],
  [`${kinds}/{barbican,heat,horizon}/**`, 'e2e/services/services'],
  [`${kinds}/{cinder,glance}/**`, 'e2e/storage/{change-location,control-plane}'],
  [`${kinds}/{designate,octavia}/**`, 'e2e/site/site'],
  [`${kinds}/keystone/**`, 'e2e/keystone/keystone'],
  [`${kinds}/*/{patches.ts,scripts/*.py}`, 'programs/{patched-services,runtime-patches}'],
  [`${kinds}/*/scripts/verify_*.py`, 'programs/verify'],
  [`${kinds}/manila/**`, 'e2e/smoke/reference-cloud'],
  [`${kinds}/mariadb/**`, 'galera-sim/*', 'e2e/{day2/mariadb-upgrade,day2/root-password,ha/galera*,smoke/galera}'],
  [`${kinds}/{neutron,ovn}/**`, 'e2e/{gateway/external-access,guest/network,guest/uplinks}'],
  [`${kinds}/nova/**`, 'e2e/{guest/migration,storage/guest}'],
  [`${kinds}/{nova,ovn}/scripts/*`, 'vm-node/node'],
  [`${kinds}/ovn/**`, 'e2e/ha/ovn*'],
  [`${kinds}/rabbitmq/**`, 'e2e/ha/{rabbitmq,server-upgrades}'],

  // The programs in Pods, which their tests take from a rendered Pod
  [`${os}/backup/**`, 'programs/{backup-*,restored-volumes}'],
  [`${kinds}/cinder/**`, 'programs/restored-volumes'],
  [`${kinds}/nova/scripts/audit_instances.py`, 'programs/restored-volumes'],
  [`${os}/config/**`, 'configuration/{broker-url,options,url-json-env}', 'programs/config-check'],
  [`${os}/credentials/**`, 'programs/{account-rights,database-password,identity,rabbitmq}'],
  [`${os}/database/**`, 'programs/{database-password,keystone-migration,service-records}'],
  [
    `${os}/{clients,service}/**`,
    'configuration/options',
    'programs/{catalog,identity,paging,readiness,releases,service-clients}',
  ],
  [`${kinds}/memcached.ts`, 'programs/{cache-clients,certificate-reload,memcached}'],
  [`${kinds}/{barbican,cinder,designate,glance,heat,manila,neutron,nova,octavia}/**`, 'programs/service-clients'],
  [`${kinds}/{cinder,designate,heat,manila,octavia}/**`, 'programs/{service-records,upgrade-programs}'],
  [`${kinds}/{horizon,keystone}/**`, 'programs/identity', 'configuration/url-json-env'],
  [`${kinds}/nova/**`, 'programs/migration-credentials'],

  // Installation and documentation
  ['{charts,config}/**', 'helm-chart/*', 'manifest-scans/*', 'api-server/admission-policy', 'e2e/install/install'],
  ['{scripts/monitoring,config/monitoring}/**', 'monitoring/*'],
  ['src/{entry/quickstart.ts,tools/quickstart/**}', '{compatibility,kubectl,one-server}/quickstart'],
  ['{package.json,scripts/{build*,prepare}.ts,src/entry/main.ts,src/entry/distribution.ts}', 'package/*'],
  ['samples/**', 'kubectl/control-plane', 'operator-upgrade/upgrade'],
  ['docs/{configure,operate,secure}/**', 'kubectl/how-to-configure', 'programs/documented-commands'],
  ['docs/tutorials/**', 'kubectl/tutorials'],
  ['docs/tutorials/deploy-a-cloud.md', 'e2e/guest/tutorial'],
];
