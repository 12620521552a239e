/**
 * The checklists of the OpenStack Security Guide (https://docs.openstack.org/security-guide/checklist.html), evaluated
 * on the files that the Pods mount. Identity-04 is obsolete, and Block-07 applies only to NAS backends.
 *
 * An option that is not rendered counts as its upstream default. Where OpenStack has removed an option that the guide
 * names, the check reads its successor, such as the catalog entry of Glance for `api_servers`.
 */
import { mountedSecretFiles, type RenderedCloud } from './rendered-clouds.ts';

const maxRequestBytes = 114_688;

function inspectService(cloud: RenderedCloud, service: string, workload = 'api', file = `${service}.conf`) {
  const pods = cloud.pods.filter(([name]) => name.includes(`/cloud-${service}-`)).map(([, pod]) => pod);
  const api = new Map(cloud.pods).get(`Deployment/cloud-${service}-${workload}`)!;
  const files = [...mountedSecretFiles(api.containers[0]!, api, cloud)];
  const read = (suffix: string): string => {
    const [, text] = files.find(([path]) => path.endsWith(suffix)) ?? [];
    if (!text) throw new Error(`${service} mounts no ${suffix}`);
    return text;
  };
  const text = read(`/${file}`);
  const option = (section: string, key: string, upstreamDefault = ''): string => {
    const lines = text.split(/^(?=\[)/m).find((each) => each.startsWith(`[${section}]`)) ?? '';
    return new RegExp(`^${key} = (.*)$`, 'm').exec(lines)?.[1]?.toLowerCase() ?? upstreamDefault;
  };
  // A node agent gets a copy of the file, whose owner and mode are in Kolla's config.json.
  const copies = [...cloud.secrets.values()]
    .flatMap((data) => Object.values(data).filter((value) => value.startsWith('{') && value.includes('"config_files"')))
    .flatMap(
      (value) => (JSON.parse(value) as { config_files: Record<'dest' | 'owner' | 'perm', string>[] }).config_files,
    )
    .filter(({ dest }) => dest.endsWith(`/${file}`));
  const modes = [
    ...pods.flatMap(({ volumes = [] }) =>
      volumes.flatMap(({ secret }) => (secret ? (secret.defaultMode ?? 0o644) : [])),
    ),
    ...copies.map(({ perm }) => Number.parseInt(perm, 8)),
  ];
  const verifies = (section: string) => option(section, 'insecure', 'false') === 'false';
  const catalog = cloud.secrets.get(`cloud-${service}-config`)?.['catalog.json'] ?? '';
  return {
    text,
    option,
    verifies,
    // The kubelet gives the files of a Secret volume to root and to `fsGroup`.
    hasSafeOwner:
      pods.every(({ securityContext: ids }) => Boolean(ids?.fsGroup) && ids?.fsGroup === ids?.runAsGroup) &&
      copies.every(({ owner }) => owner.startsWith('root:')),
    hasStrictMode: modes.every((mode) => (mode & ~0o640) === 0),
    servesOnlyTls:
      /^https(-socket)? = /m.test(read('uwsgi.ini')) && !/^http(11)?(-socket)? = 0\.0\.0\.0/m.test(read('uwsgi.ini')),
    isRegisteredWithTls: catalog.includes(`https://cloud-${service}-`) && !catalog.includes('http://'),
    usesKeystone:
      option('keystone_authtoken', 'auth_url') !== '' &&
      ['DEFAULT', 'api'].every((section) => option(section, 'auth_strategy', 'keystone') === 'keystone'),
    authenticatesOverTls:
      verifies('keystone_authtoken') &&
      ['auth_url', 'www_authenticate_uri'].every((key) => option('keystone_authtoken', key).startsWith('https://')),
    limitsRequests:
      Number(option('oslo_middleware', 'max_request_body_size', String(maxRequestBytes))) <= maxRequestBytes,
  };
}

type Service = ReturnType<typeof inspectService>;

const fileChecks = (list: string, { hasSafeOwner, hasStrictMode }: Service) => ({
  [`${list}-01`]: hasSafeOwner,
  [`${list}-02`]: hasStrictMode,
});

const apiChecks = (list: string, service: Service) => ({
  ...fileChecks(list, service),
  [`${list}-03`]: service.usesKeystone,
  [`${list}-04`]: service.authenticatesOverTls,
});

function dashboardChecks(horizon: Service) {
  const { settings } = JSON.parse(horizon.text) as { settings: Record<string, unknown> };
  const config = (settings['HORIZON_CONFIG'] ?? {}) as Record<string, unknown> & {
    password_validator?: { regex: string };
  };
  return {
    ...fileChecks('Dashboard', horizon),
    'Dashboard-03': settings['DISALLOW_IFRAME_EMBED'] !== false,
    'Dashboard-04': settings['CSRF_COOKIE_SECURE'] === true,
    'Dashboard-05': settings['SESSION_COOKIE_SECURE'] === true,
    'Dashboard-06': settings['SESSION_COOKIE_HTTPONLY'] !== false,
    'Dashboard-07': config['password_autocomplete'] !== 'on',
    'Dashboard-08': config['disable_password_reveal'] === true,
    'Dashboard-09': settings['ENFORCE_PASSWORD_CHECK'] === true,
    'Dashboard-10': !new RegExp(config.password_validator?.regex ?? '.*').test('short'),
    'Dashboard-11': String(settings['SECURE_PROXY_SSL_HEADER']) === 'HTTP_X_FORWARDED_PROTO,https',
  };
}

/** Maps each check, such as `Image-04`, to true if it passes. Throws unless `cloud` has all services. */
export function evaluateSecurityChecklist(cloud: RenderedCloud): Record<string, boolean> {
  const keystone = inspectService(cloud, 'keystone');
  const glance = inspectService(cloud, 'glance', 'api', 'glance-api.conf');
  const neutron = inspectService(cloud, 'neutron', 'server');
  const nova = inspectService(cloud, 'nova');
  const cinder = inspectService(cloud, 'cinder');
  return {
    ...fileChecks('Identity', keystone),
    'Identity-03': keystone.servesOnlyTls,
    'Identity-05': keystone.limitsRequests,
    'Identity-06': keystone.option('DEFAULT', 'admin_token') === '',
    'Identity-07': keystone.option('DEFAULT', 'insecure_debug', 'false') === 'false',
    'Identity-08': keystone.option('token', 'provider', 'fernet') === 'fernet',
    ...apiChecks('Image', glance),
    'Image-03': glance.usesKeystone && glance.option('paste_deploy', 'flavor') === 'keystone',
    'Image-05': !glance.option('DEFAULT', 'enabled_import_methods', 'web-download').includes('web-download'),
    ...apiChecks('Neutron', neutron),
    'Neutron-05': neutron.servesOnlyTls,
    ...apiChecks('Compute', nova),
    'Compute-05': glance.isRegisteredWithTls && nova.verifies('glance'),
    ...apiChecks('Block', cinder),
    'Block-05': nova.isRegisteredWithTls && cinder.verifies('nova'),
    'Block-06': glance.isRegisteredWithTls && cinder.option('DEFAULT', 'glance_api_insecure', 'false') === 'false',
    'Block-08': cinder.limitsRequests,
    // This check requires an encrypted volume type, which an administrator creates. No file can show it.
    'Block-09': false,
    ...apiChecks('Key-Manager', inspectService(cloud, 'barbican')),
    ...dashboardChecks(inspectService(cloud, 'horizon', 'web', 'settings.json')),
  };
}
