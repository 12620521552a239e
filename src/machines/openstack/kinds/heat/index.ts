/** Heat, the Orchestration service: its API, which also serves the CloudFormation API, and its engine. */

import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { domainPasswordSecretId } from '../../service/catalog.ts';
import { describeExistingDatabase } from '../../database/database.ts';
import type { BaseServiceSpec } from '../../service/service-spec.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { middlewareSections } from '../../config/component-config.ts';
import { getKeystoneRegion, keystoneAuthOptions, keystoneDependencyUrl } from '../../clients/identity.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { messagingProbePorts, type MessagingSpec } from '../../clients/messaging.ts';
import { serviceEgressPolicy } from '../../service/egress.ts';
import { tcpConnectedProbes, withRelaxedPythonGc, kollaVenvBinary } from '../../pods/service-container.ts';
import { generatedSecret, passwordGenerator } from '../../../resources/data/secret.ts';
import { apiCAFileOption } from '../../tls/api-tls.ts';
import { iniTemplate, type IniSections } from '../../config/secret-encodings.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const loadPolicyScript = pythonProgram(import.meta.url, 'scripts/load_heat_policy.py');
const purgeEngineRecords = [
  kollaVenvBinary('python3'),
  pythonProgram(import.meta.url, 'scripts/purge_engine_records.py'),
];
const configPath = '/etc/heat/heat.conf';

/** Heat creates a project in this domain for each stack, and a user for each resource that receives signals. */
const stackDomain = { name: 'heat', admin: 'heat_admin', roles: ['heat_stack_user'] };
const cfnPath = '/cfn';
const pasteFile = 'combined-paste.ini';
/** The time that a terminating heat-engine Pod gets to finish its running stack operations. */
const engineShutdownSeconds = 300;

/**
 * A Paste configuration that serves the Heat API at `/` and the CloudFormation API at `/cfn`. The two APIs therefore
 * share one port and one public hostname.
 */
const pasteConfig = iniTemplate({
  'composite:heat-api': {
    use: 'egg:Paste#urlmap',
    '/': 'config:api-paste.ini#heat-api',
    [cfnPath]: 'config:api-paste.ini#heat-api-cfn',
  },
});

function heatSections(scope: RenderContext<BaseServiceSpec>): IniSections {
  const secretValue = (id: string, key: string) =>
    [{ secret: managedResourceName(scope, id), key, encoding: 'ini' }] as const;
  const domainPassword = secretValue(domainPasswordSecretId, 'password');
  const keystoneUrl = keystoneDependencyUrl(scope);
  const { cafile } = apiCAFileOption(scope);
  return {
    DEFAULT: {
      // Without an explicit key, Heat uses a default key that is published in its source code.
      auth_encryption_key: secretValue('encryption-key', 'key'),
      num_engine_workers: 1,
      graceful_shutdown_timeout: engineShutdownSeconds - 10,
      region_name_for_services: getKeystoneRegion(scope),
      server_keystone_endpoint_type: 'public',
      stack_user_domain_name: stackDomain.name,
      stack_domain_admin: stackDomain.admin,
      stack_domain_admin_password: domainPassword,
    },
    // The trustee is the Keystone user through which Heat acts for the owner of a stack. It cannot log in with an
    // application credential or a project scope. Use the administrator of the stack domain, so that the Pods do not
    // need the password of Heat's service user.
    trustee: {
      auth_type: 'password',
      auth_url: keystoneUrl,
      username: stackDomain.admin,
      password: domainPassword,
      user_domain_name: stackDomain.name,
    },
    // Override the Keystone endpoint with a URL without a version. Heat appends /v3, which the URL in the catalog
    // already has.
    ec2authtoken: { ...keystoneAuthOptions(scope, 'heat'), endpoint_override: keystoneUrl },
    clients: { endpoint_type: 'internalURL', ...(cafile && { ca_file: cafile }) },
    // Use Heat's public endpoint in the URLs to which instances send signals, such as for wait conditions.
    clients_heat: { endpoint_type: 'publicURL' },
    clients_keystone: { auth_uri: keystoneUrl },
    paste_deploy: { api_paste_config: pasteFile },
  };
}

/** Heat fetches templates from user-supplied URLs. */
const egressPolicy = serviceEgressPolicy<BaseServiceSpec>();

/** The Heat kind. Heat is the OpenStack Orchestration service, which creates stacks of resources from templates. */
export const heat = defineOpenStackService({
  kind: 'Heat',
  description: 'Heat deploys the OpenStack Orchestration service, which creates stacks of resources from templates.',
  image: 'heat-api',
  uid: 42418,
  catalog: {
    type: 'orchestration',
    path: '/v1/%(project_id)s',
    otherApis: [{ type: 'cloudformation', name: 'heat-cfn', path: `${cfnPath}/v1` }],
    domain: stackDomain,
  },
  crd: { rules: imageTagRequiredRules('heat-api') },
  messaging: { perProcessTopics: ['engine', 'engine_worker', 'heat-engine-listener'] },
  api: {
    port: 8004,
    wsgi: 'heat.wsgi.api:application',
    healthPath: '/healthcheck',
    preload: [loadPolicyScript],
    mountedFiles: () => ({ [`/etc/heat/${pasteFile}`]: pasteFile }),
    // The query string of a signal URL is a credential, so it must not appear in the access log.
    container: (_, { command }) => ({ command: [...command, '--route', `^${cfnPath}/ donotlog:`] }),
  },
  workers: {
    engine: {
      command: ['heat-engine'],
      image: 'heat-engine',
      scaling: 'replicated',
      isEssential: true,
      container: (scope, { command }) => ({
        command: [...purgeEngineRecords, configPath, ...withRelaxedPythonGc(command)],
        ...tcpConnectedProbes(...messagingProbePorts(scope as typeof scope & RenderContext<MessagingSpec>)),
        gracePeriodSeconds: engineShutdownSeconds,
      }),
    },
  },
  database: { sync: ['heat-manage', 'db_sync'], rollback: 'unsupported' },
  housekeeping: ({ days }) => [
    ['heat-manage', 'service', 'clean'],
    ['heat-manage', 'purge_deleted', '--granularity', 'days', days],
  ],
  secrets: [
    generatedSecret({
      id: 'encryption-key',
      keys: { key: passwordGenerator(32) },
      findDependentData: describeExistingDatabase,
      encryptsData: true,
    }),
    generatedSecret({
      id: domainPasswordSecretId,
      keys: { password: passwordGenerator(32) },
      rotate: { target: domainPasswordSecretId, restarts: 'self' },
    }),
  ],
  config: { [configPath]: heatSections },
  optionReaders: { [middlewareSections]: ['api'] },
  files: () => ({ [pasteFile]: pasteConfig }),
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/heat_checks.py'),
    smokeTest: { step: 'stack', order: 3, script: pythonProgram(import.meta.url, 'scripts/verify_heat.py') },
  },
  dashboard: {
    subject: 'orchestration',
    module: 'heat_dashboard',
    distribution: 'heat-dashboard',
    policy: { overrides: 'conf/heat_policy.yaml', defaults: 'conf/default_policies/heat.yaml' },
    settings: {
      // Do not prompt for the user's password when a stack is created. Heat uses Keystone trusts instead, and single
      // sign-on users have no password.
      OPENSTACK_HEAT_STACK: { enable_user_pass: false },
    },
  },
  restrictedOptions: [
    {
      credential: 'auth_encryption_key stack_domain_admin_password',
      destination: `
        allowed_auth_uris clients_heat/url ec2authtoken/clouds heat_metadata_server_url heat_waitcondition_server_url
        multi_cloud`,
      access: `
        allow_trusts_redelegation deferred_auth_method heat_stack_user_role paste_deploy/flavor token_response`,
      code: 'cloud_backend environment_dir keystone_backend loadbalancer_template plugin_dirs template_dir',
      wiring: 'stack_domain_admin stack_user_domain stack_user_domain_id stack_user_domain_name',
    },
  ],
  steps: ({ SecretsReady, ...steps }) => ({
    SecretsReady: { ...SecretsReady, resources: [egressPolicy, ...SecretsReady.resources] },
    ...steps,
  }),
  stepDescriptions: {
    SecretsReady: 'The Secrets that contain the passwords, the encryption key and the configuration exist.',
    Deployed: 'The Heat API is ready, and the engine is connected to RabbitMQ.',
  },
  controlPlane: {
    calls: ['block-storage', 'compute', 'dns', 'image', 'key-manager', 'load-balancer', 'network', 'sharev2'],
  },
});
