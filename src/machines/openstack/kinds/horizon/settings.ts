/** The Django settings of Horizon (ADR 23). */

import type { RenderContext, ResolvedDependency } from '../../../engine/render-context.ts';
import { getKeystoneRegion, keystoneDependencyUrl } from '../../clients/identity.ts';
import { isPlainHttpServed, apiCAFileOption, catalogCacheKey } from '../../tls/api-tls.ts';
import { oidcIdentityProviderId, oidcProtocol, type OidcSpec } from '../keystone/oidc-spec.ts';
import { renderBranding } from './branding.ts';
import { listEnabledPlugins, pluginSettings } from './plugins.ts';
import type { HorizonSpec } from './spec.ts';
import { durationToSeconds } from '../../../../kube/time.ts';
import { joinedCABundlePath } from '../../../resources/pods/ca-bundle.ts';
import { hasJsonLogs } from '../../config/logging.ts';
import { hasCABundle } from '../../clients/site-cas.ts';

type Scope = RenderContext<HorizonSpec>;

export const staticDirectory = '/tmp/static';
export const keyDirectory = '/etc/horizon/secret-keys';

/** The entries of `HORIZON_CONFIG` for the checks Dashboard-08 and Dashboard-10 of the OpenStack Security Guide. */
const passwordConfig = {
  disable_password_reveal: true,
  password_validator: { regex: '.{8,}', help_text: 'The password must have at least 8 characters.' },
};

const textFormatter = { format: '%(asctime)s %(process)d %(levelname)s %(name)s %(message)s' };
const jsonFormatter = { '()': 'oslo_log.formatters.JSONFormatter' };

/** Returns the content of `settings.json`, which `scripts/local/local_settings.py` reads. */
export function renderSettings(scope: Scope): string {
  const { spec } = scope.cr;
  const cinder: ResolvedDependency<{ readonly backup?: object }> | undefined =
    spec.cinderRef === undefined ? undefined : scope.dependency('volumes');
  const branding = renderBranding(spec.branding);
  const sessionIdleSeconds = durationToSeconds(spec.sessionTimeout ?? '1h');
  const settings = {
    OPENSTACK_KEYSTONE_URL: `${keystoneDependencyUrl(scope)}/v3`,
    OPENSTACK_ENDPOINT_TYPE: 'internalURL',
    // Horizon has one CA file for all APIs, including an object store outside the cloud.
    OPENSTACK_SSL_CACERT: hasCABundle(scope.cr) ? joinedCABundlePath('horizon') : apiCAFileOption(scope).cafile,
    DEFAULT_SERVICE_REGIONS: { '*': getKeystoneRegion(scope) },
    OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT: true,
    OPENSTACK_CINDER_FEATURES: { enable_backup: cinder?.object?.spec?.backup !== undefined },
    ...pluginSettings,
    CONSOLE_TYPE: 'VNC',
    ENFORCE_PASSWORD_CHECK: true,
    HORIZON_CONFIG: { ...passwordConfig, ...branding.horizonConfig },
    ...branding.settings,
    ...formSettings(spec),
    SESSION_ENGINE: 'django.contrib.sessions.backends.signed_cookies',
    SESSION_TIMEOUT: sessionIdleSeconds,
    // Django rejects a signed session cookie only when it is older than this age, which defaults to two weeks.
    SESSION_COOKIE_AGE: sessionIdleSeconds,
    CACHES: { default: { BACKEND: 'django.core.cache.backends.locmem.LocMemCache' } },
    STATIC_ROOT: staticDirectory,
    COMPRESS_OFFLINE: true,
    LOGGING: {
      version: 1,
      disable_existing_loggers: false,
      formatters: { selected: hasJsonLogs(scope) ? jsonFormatter : textFormatter },
      handlers: { stderr: { class: 'logging.StreamHandler', formatter: 'selected' } },
      root: { handlers: ['stderr'], level: 'INFO' },
    },
    ...proxySettings(spec),
    ...singleSignOnSettings(scope),
    ...totpSettings(scope),
  };
  return JSON.stringify({
    settings,
    keyDirectory,
    // This suffix of the cookie signing keys changes when the APIs switch between HTTP and HTTPS. The change ends all
    // sessions, because each one holds a copy of the service catalog with the old URLs.
    keySuffix: catalogCacheKey(spec),
    plugins: listEnabledPlugins(scope),
  });
}

function formSettings({ signInDomains, launchDefaults }: HorizonSpec): object {
  return {
    ...(signInDomains && {
      OPENSTACK_KEYSTONE_DOMAIN_DROPDOWN: true,
      OPENSTACK_KEYSTONE_DOMAIN_CHOICES: signInDomains.map((name) => [name, name]),
    }),
    ...(launchDefaults && {
      LAUNCH_INSTANCE_DEFAULTS: {
        create_volume: launchDefaults.createVolume,
        config_drive: launchDefaults.configDrive,
      },
    }),
  };
}

function proxySettings(spec: HorizonSpec): object {
  const { publicEndpoint } = spec;
  const isHttps = publicEndpoint?.startsWith('https:') ?? !isPlainHttpServed(spec);
  return {
    // Accept any Host header, because probes use the Pod's IP address and Horizon can have several public hostnames.
    ALLOWED_HOSTS: ['*'],
    SECURE_PROXY_SSL_HEADER: ['HTTP_X_FORWARDED_PROTO', 'https'],
    // Without this, a sign-in fails behind a proxy that rewrites the Host header or omits X-Forwarded-Proto.
    CSRF_TRUSTED_ORIGINS: publicEndpoint === undefined ? [] : [publicEndpoint],
    SESSION_COOKIE_SECURE: isHttps,
    CSRF_COOKIE_SECURE: isHttps,
  };
}

/**
 * Returns the settings that add Keystone's OpenID Connect provider to the sign-in page. They are empty if Keystone has
 * no provider, or no public URL to redirect the browser to.
 */
function singleSignOnSettings(scope: Scope): object {
  const keystone: ResolvedDependency<{ readonly oidc?: OidcSpec; readonly publicEndpoint?: string }> =
    scope.dependency('identity');
  const { oidc, publicEndpoint } = keystone.object?.spec ?? {};
  if (oidc === undefined || publicEndpoint === undefined) return {};
  return {
    WEBSSO_ENABLED: true,
    WEBSSO_CHOICES: [
      ['credentials', 'Keystone Credentials'],
      ['sso', oidc.displayName ?? 'Single sign-on'],
    ],
    WEBSSO_IDP_MAPPING: { sso: [oidcIdentityProviderId, oidcProtocol] },
    WEBSSO_KEYSTONE_URL: `${publicEndpoint}/v3`,
    // Validate the token at Keystone's internal URL, and not at a URL that the browser provides.
    WEBSSO_USE_HTTP_REFERER: false,
  };
}

/** Returns the settings that prompt for a one-time password if Keystone requires one from the user. */
function totpSettings(scope: Scope): object {
  const keystone: ResolvedDependency<{ readonly totpEnabled?: boolean }> = scope.dependency('identity');
  if (keystone.object?.spec?.totpEnabled !== true) return {};
  const plugins = ['totp.TotpPlugin', 'password.PasswordPlugin', 'token.TokenPlugin'];
  return {
    OPENSTACK_KEYSTONE_MFA_TOTP_ENABLED: true,
    AUTHENTICATION_PLUGINS: plugins.map((plugin) => `openstack_auth.plugin.${plugin}`),
  };
}
