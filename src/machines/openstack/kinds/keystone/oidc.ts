/**
 * The configuration, the Secrets and the proxy of Keystone's OpenID Connect provider.
 *
 * Keystone has no OpenID Connect client. uWSGI forwards only the federation URLs to an Apache sidecar with
 * mod_auth_openidc, which authenticates the request and sends it back with the claims (ADR 23).
 */

import { asset, shellCommand, pythonProgram } from '../../../engine/asset.ts';
import type { CelValidationRule } from '../../../engine/kind.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { SecretTemplate, SecretValueRef } from '../../../engine/secret-template.ts';
import { ownServiceUrl, type ApiEndpointSpec } from '../../clients/api.ts';
import { keystoneApiPort } from '../../clients/identity.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { auxiliaryImage } from '../../pods/images.ts';
import { desiredRelease, type ImageSpec } from '../../upgrade/releases.ts';
import { minimalResourceRequests, type ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { generatedSecret, passwordGenerator, userSecret } from '../../../resources/data/secret.ts';
import { jsonWithSecret, type IdentityCheck } from './identity-check.ts';
import { oidcIdentityProviderId, oidcProtocol, type OidcSpec } from './oidc-spec.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { joinedCABundlePath } from '../../../resources/pods/ca-bundle.ts';
import { hasCABundle } from '../../clients/site-cas.ts';

interface Spec extends ApiEndpointSpec, ImageSpec {
  readonly oidc?: OidcSpec | undefined;
  readonly dashboardEndpoint?: string | undefined;
}

const proxyConfigFile = { key: 'oidc-proxy.conf', path: '/etc/keystone/oidc-proxy.conf' };
const caFile = { key: 'oidc-ca.pem', path: '/etc/keystone/oidc-ca.pem' };
const callbackPageFile = { key: 'sso-callback.html', path: '/etc/keystone/sso-callback.html' };

const proxyAddress = '127.0.0.1:5080';
const relayAddress = '127.0.0.1:5081';
/**
 * The Unix socket on which uWSGI accepts authenticated requests from Apache. It is not a TCP port, because a client
 * could reach that through a port forward or a service mesh proxy and forge the claims.
 */
const claimsSocket = '/tmp/oidc.sock';
const pidFile = '/tmp/oidc-proxy.pid';

const federationPath = `identity_providers/${oidcIdentityProviderId}/protocols/${oidcProtocol}`;
const browserPathPrefix = '/v3/auth/OS-FEDERATION';
const redirectPath = `${browserPathPrefix}/callback`;
const signInPath = `${browserPathPrefix}/${federationPath}/websso`;
const bearerPath = `/v3/OS-FEDERATION/${federationPath}/auth`;

const relayScript = pythonProgram(import.meta.url, 'scripts/oidc_callback.py');
const startProxyScript = asset(import.meta.url, 'scripts/start_oidc_proxy.sh');

/** The page that hands the token to the dashboard. Keystone substitutes `$host` and `$token`. */
const callbackPage = `<!doctype html>
<title>Signing in</title>
<form method="post" action="$host"><input type="hidden" name="token" value="$token"><button>Continue</button></form>
<script>document.forms[0].submit()</script>
`;

export const oidcRules: readonly CelValidationRule[] = [
  {
    rule: '!has(self.oidc) || !has(self.ldap) || self.ldap.all(each, each.domain != self.oidc.domain)',
    message: 'oidc.domain must differ from every LDAP domain, because LDAP domains are read-only',
  },
  {
    rule: "!has(self.oidc) || !has(self.publicEndpoint) || self.publicEndpoint.matches('^https?://[^/]+$')",
    message: 'publicEndpoint must not have a path when oidc is set. Give Keystone its own hostname',
  },
  {
    rule: 'has(self.oidc) || !has(self.dashboardEndpoint)',
    message: 'dashboardEndpoint must not be set without oidc, because only single sign-on uses it',
  },
];

const proxyContainer = 'oidc-proxy';

export const oidcSecrets = [
  userSecret<Spec>({
    id: 'oidc-client-secret',
    name: ({ oidc }) => oidc?.secretName,
    key: 'clientSecret',
    field: 'oidc.secretName',
  }),
  userSecret<Spec>({
    id: 'oidc-ca',
    name: ({ oidc }) => oidc?.caSecretName,
    key: 'ca.crt',
    field: 'oidc.caSecretName',
  }),
  // This key encrypts the cookies of a sign-in in progress, so that any replica can complete it.
  generatedSecret<Spec>({
    id: 'oidc-cookie-key',
    keys: { password: passwordGenerator(48) },
    isUnused: ({ oidc }) => oidc === undefined,
  }),
];

function clientSecretRef(oidc: OidcSpec, encoding: SecretValueRef['encoding']): SecretValueRef {
  return { secret: oidc.secretName, key: 'clientSecret', providedBy: 'user', encoding };
}

const discoveryUrl = ({ issuer }: OidcSpec): string => `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
const publicOrigin = (scope: RenderContext<Spec>): string =>
  scope.cr.spec.publicEndpoint ?? ownServiceUrl(scope, 'api', keystoneApiPort);

/** Returns the sections of `keystone.conf` for single sign-on. */
export function oidcConfigSections({ oidc, dashboardEndpoint }: Spec): IniSections {
  if (oidc === undefined) return {};
  const dashboards = [dashboardEndpoint ?? [], oidc.dashboardURLs ?? []].flat();
  return {
    federation: {
      trusted_dashboard: { each: dashboards.map((url) => `${url}/auth/websso/`) },
      sso_callback_template: callbackPageFile.path,
      // Store the groups of a federated user for 1,440 minutes after a sign-in, which is the default token lifetime.
      // Application credentials and Heat's trusts work only with stored group memberships.
      default_authorization_ttl: 1440,
    },
  };
}

/** Returns the files of the proxy and the callback page, for the `-config` Secret. */
export function oidcFiles(scope: RenderContext<Spec>): FileTemplates {
  const { spec } = scope.cr;
  if (spec.oidc === undefined) return {};
  return {
    [proxyConfigFile.key]: renderProxyConfig(scope, spec.oidc),
    [callbackPageFile.key]: [callbackPage],
    ...caFiles(spec),
  };
}

function caFiles({ oidc }: Spec): FileTemplates {
  const secret = oidc?.caSecretName;
  return secret === undefined
    ? {}
    : { [caFile.key]: [{ secret, key: 'ca.crt', providedBy: 'user', encoding: 'certificates' }] };
}

/** Maps the mount path of each file from `oidcFiles` to its key in the `-config` Secret. */
export function oidcMountedFiles({ oidc }: Spec): Record<string, string> {
  const files = oidc === undefined ? [] : [proxyConfigFile, callbackPageFile, ...(oidc.caSecretName ? [caFile] : [])];
  return Object.fromEntries(files.map(({ path, key }) => [path, key]));
}

function renderProxyConfig(scope: RenderContext<Spec>, oidc: OidcSpec): SecretTemplate {
  const { clientID, scopes, caSecretName } = oidc;
  const caPath = caSecretName ? caFile.path : hasCABundle(scope.cr) && joinedCABundlePath(proxyContainer);
  const modules = 'mpm_event unixd authn_core authz_core authz_user env headers proxy proxy_uwsgi auth_openidc';
  const secret = clientSecretRef(oidc, 'apache');
  const cookieKey = {
    secret: managedResourceName(scope, 'oidc-cookie-key'),
    key: 'password',
    encoding: 'apache',
  } as const;
  const lines: (string | SecretTemplate)[] = [
    // Load each Apache module unless the distribution has compiled it in. The start script sets MODULE_DIRECTORY.
    ...modules
      .split(' ')
      .flatMap((name) => [
        `<IfModule !${name}_module>`,
        `LoadModule ${name}_module \${MODULE_DIRECTORY}/mod_${name}.so`,
        '</IfModule>',
      ]),
    `Listen ${proxyAddress}`,
    `ServerName ${publicOrigin(scope)}`,
    'DefaultRuntimeDir /tmp',
    `PidFile ${pidFile}`,
    'ErrorLog /dev/stderr',
    'ServerTokens Prod',
    // One process with 25 threads.
    'StartServers 1',
    'MaxRequestWorkers 25',
    'MinSpareThreads 1',
    // Raise the header size limit, because a user with many groups has large bearer tokens.
    'LimitRequestFieldSize 32768',
    ...['Proto', 'Host', 'Port'].map((name) => `RequestHeader unset X-Forwarded-${name} early`),
    'OIDCCacheType file',
    'OIDCCacheDir /tmp',
    'OIDCHTTPTimeoutLong 10',
    ...(caPath ? [`OIDCCABundlePath ${caPath}`] : []),
    // Pass the claims as environment variables, because a client could forge headers. Separate the values of a claim
    // with semicolons, as Keystone expects.
    'OIDCPassClaimsAs environment',
    'OIDCClaimPrefix OIDC-',
    'OIDCClaimDelimiter ;',
    `OIDCProviderMetadataURL ${discoveryUrl(oidc)}`,
    `OIDCClientID ${clientID}`,
    ['OIDCClientSecret "', secret, '"'],
    ['OIDCCryptoPassphrase "', cookieKey, '"'],
    `OIDCRedirectURI ${publicOrigin(scope)}${redirectPath}`,
    `OIDCScope "${[...new Set(['openid', ...scopes])].join(' ')}"`,
    'OIDCPKCEMethod S256',
    `OIDCCookiePath ${browserPathPrefix}`,
    // Keep the session in the Pod. In a cookie, the claims of 20 groups exceed the 4 KiB header buffer of nginx.
    'OIDCSessionType server-cache',
    // End Apache's session after 30 s. It is needed only for the redirect that `oidc_callback.py` follows.
    'OIDCSessionMaxDuration 30',
    `OIDCOAuthServerMetadataURL ${discoveryUrl(oidc)}`,
    `OIDCOAuthClientID ${clientID}`,
    ['OIDCOAuthClientSecret "', secret, '"'],
    'OIDCOAuthTokenIntrospectionInterval 60',
    'SetEnv OIDC_PROXY 1',
    `ProxyPass / unix:${claimsSocket}|uwsgi://localhost/`,
    '<Location />',
    'Require all denied',
    '</Location>',
    `<LocationMatch "^(${redirectPath}|${signInPath})$">`,
    'AuthType openid-connect',
    'Require valid-user',
    '</LocationMatch>',
    `<LocationMatch "^${bearerPath}$">`,
    'AuthType oauth20',
    // Accept a token only if at least one of these claims names Keystone's client ID. This rejects tokens that the
    // provider issued for other applications.
    ...['aud', 'azp', 'client_id'].map((claim) => `Require claim ${claim}:${clientID}`),
    '</LocationMatch>',
  ];
  return lines.flatMap((line) => [line, '\n'].flat());
}

/** Adds the Apache sidecar, and the uWSGI options that route the federation URLs through it. */
export function withOidcProxy(scope: RenderContext<Spec>, api: ContainerOptions): ContainerOptions {
  if (scope.cr.spec.oidc === undefined) return api;
  const host = publicOrigin(scope).split('/')[2];
  const relay = [kollaVenvBinary('python3'), relayScript, relayAddress, proxyAddress, signInPath];
  const routing = [
    ['--attach-daemon', `exec ${relay.join(' ')}`],
    ['--socket', claimsSocket],
    // Forward requests to Apache in an offload thread, so that no API process blocks on the OpenID Connect provider.
    ['--offload-threads', '1'],
    // Clear REMOTE_USER in requests from Apache. It holds the `sub` claim, which Keystone would treat as the name of a
    // local user.
    ['--route-if', 'equal:${OIDC_PROXY};1 addvar:REMOTE_USER='],
    ['--route-if', 'equal:${OIDC_PROXY};1 last:'],
    // Do not log callback requests, because their query string contains the authorization code.
    ['--route', `^${redirectPath}$ donotlog:`],
    ['--route', `^${redirectPath}$ http:${relayAddress},${host}`],
    ['--route', `^(${signInPath}|${bearerPath})$ http:${proxyAddress},${host}`],
  ];
  const proxy = {
    name: proxyContainer,
    // Since 2026.1, Kolla ships Apache in the httpd image instead of the keystone image.
    image: desiredRelease(scope) < '2026.1' ? api.image : auxiliaryImage(scope, 'keystone', 'httpd'),
    command: shellCommand(startProxyScript, proxyConfigFile.path, pidFile),
    mounts: api.mounts.filter(({ path }) => ['/tmp', proxyConfigFile.path, caFile.path].includes(path)),
    startup: { exec: { command: ['test', '-s', pidFile] }, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 120 },
    // Delay the shutdown of Apache, because the terminating Pod still receives new connections for a few seconds.
    preStop: ['sleep', '8'],
    requests: minimalResourceRequests,
  };
  return { ...api, command: [...api.command, ...routing.flat()], sidecars: [...(api.sidecars ?? []), proxy] };
}

/** The check behind the `OIDCAvailable` condition. */
export const oidcCheck: IdentityCheck<Spec> = {
  type: 'oidc',
  conditionType: 'OIDCAvailable',
  availableMessage: 'The OpenID Connect provider responds, and the mapping is applied',
  sources: ({ oidc }) => {
    if (oidc === undefined) return [];
    const { issuer, clientID, domain, usernameClaim, mapping, caSecretName } = oidc;
    const ids = { identityProvider: oidcIdentityProviderId, protocol: oidcProtocol };
    const connection = { issuer, discoveryURL: discoveryUrl(oidc), clientID, caFile: caSecretName && caFile.path };
    return [jsonWithSecret({ ...ids, ...connection, domain, usernameClaim, mapping }, clientSecretRef(oidc, 'json'))];
  },
  caFile: { ...caFile, render: caFiles },
  describeProblem: ({ oidc }, cause) =>
    ({
      unreachable: {
        reason: 'OIDCUnreachable',
        message: `Federated users cannot sign in, because Keystone cannot connect to ${oidc?.issuer}. Check the provider, spec.oidc.issuer and spec.oidc.caSecretName`,
      },
      rejected: {
        reason: 'OIDCClientRejected',
        message: `Federated users cannot sign in, because the provider rejects the client ${oidc?.clientID}. Check spec.oidc.clientID and Secret/${oidc?.secretName}`,
      },
      misconfigured: {
        reason: 'OIDCIssuerInvalid',
        message: `Federated users cannot sign in, because the provider publishes no metadata for the issuer ${oidc?.issuer}. Check spec.oidc.issuer`,
      },
      mappingFailed: {
        reason: 'IdentityMappingFailed',
        message: 'The mapping of the OpenID Connect provider is not fully applied. Check spec.oidc.mapping',
      },
      degraded: undefined,
    })[cause],
};
