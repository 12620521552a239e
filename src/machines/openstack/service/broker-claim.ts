import type { ManagedResource, ResourceObservation, Report } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { entriesForComponent } from '../config/component-config.ts';
import { renderOsloConfig, type ExtraConfigEntry } from '../config/oslo-config.ts';
import { caFileName, caFilePath, externalCARef } from '../tls/server-tls.ts';
import { brokerClaimId as id, isRunning, listExternalBrokers } from '../clients/external-brokers.ts';
import { notificationsQuery, type NotificationsSpec } from '../clients/notifications.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { defineStoreClaim } from './store-claim.ts';
import { storeOwnerEnv } from '../clients/store-owner.ts';
import { externalBrokerTlsOptions } from '../clients/messaging.ts';
import { pythonProgram } from '../../engine/asset.ts';

type ClaimSpec = NotificationsSpec & { readonly extraConfig: readonly ExtraConfigEntry[] };

const configKey = 'service.conf';
const configPath = `/etc/${id}/${configKey}`;

export const brokerClaimScript = pythonProgram(import.meta.url, 'scripts/claim_broker.py');

/** Renders only the options of the connections. The other options can need Secrets that a held spec does not get. */
function renderFiles(scope: RenderContext<ClaimSpec>, configFile: string) {
  const { spec } = scope.cr;
  const sections = listExternalBrokers(scope).map(({ purpose, requested }) =>
    purpose === 'RPC'
      ? ['DEFAULT', { transport_url: [requested] }]
      : ['oslo_messaging_notifications', { transport_url: [requested, notificationsQuery(spec)] }],
  );
  const entries = entriesForComponent(spec.extraConfig, {}).filter(({ section }) => /^oslo_messaging/i.test(section));
  const ca = externalCARef(scope, 'notifications');
  return {
    [configKey]: renderOsloConfig(scope, configFile, entries, {
      ...Object.fromEntries(sections),
      oslo_messaging_rabbit: externalBrokerTlsOptions(scope),
    }),
    ...(ca && { [caFileName('notifications')]: [ca] }),
  };
}

const hasUsableUrls = (scope: RenderContext<unknown>): boolean =>
  listExternalBrokers(scope).every(({ usable }) => usable !== undefined);

/** No other work of a running service waits for the Job while the service has its previous URLs. */
function assess(scope: RenderContext<unknown>, { completed }: ResourceObservation): Report | undefined {
  if (!isRunning(scope)) return undefined;
  if (hasUsableUrls(scope)) return completed ? undefined : { impact: { completed: true, isTolerated: true } };
  // The configuration changes only after the checkpoint has the result.
  return completed ? { impact: { completed: false }, requeueAt: scope.now + 1000 } : undefined;
}

/**
 * Declares the Job `-broker-claim`, which marks the external brokers of a service as its own (ADR 14). It belongs in a
 * step before those whose Pods use a broker.
 *
 * @param options `configFile` is the name of the main oslo.config file.
 */
export function defineBrokerClaim<Spec extends ClaimSpec>(options: {
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  readonly configFile: string;
  readonly secrets: readonly ManagedResource<Spec>[];
}) {
  const { blocker, ...resources } = defineStoreClaim<Spec>({
    id,
    secrets: options.secrets,
    isNeeded: (scope) => listExternalBrokers(scope).length > 0,
    files: (scope) => renderFiles(scope, options.configFile),
    mountedFiles: (scope) => ({
      [configPath]: configKey,
      ...(externalCARef(scope, 'notifications') && { [caFilePath('notifications')]: caFileName('notifications') }),
    }),
    inputs: (scope) => {
      const urls = listExternalBrokers(scope).map((each) => [each.purpose, secretDigest(scope, each.requested) ?? '']);
      return { ...Object.fromEntries(urls), ...storeOwnerEnv(scope) };
    },
    container: (scope) => {
      // Clouds with different names can share a virtual host for notifications. For RPC, they would share their queues.
      const markers = listExternalBrokers(scope).map(
        ({ purpose }) => `${purpose}=owner.${purpose === 'RPC' ? scope.kind.toLowerCase() : scope.name}`,
      );
      return {
        image: options.image(scope),
        user: options.uid,
        command: [kollaVenvBinary('python3'), brokerClaimScript, configPath, ...markers],
        servers: [],
        env: storeOwnerEnv(scope),
      };
    },
    assess,
  });
  return { ...resources, blocker: (scope: RenderContext<Spec>) => (hasUsableUrls(scope) ? undefined : blocker(scope)) };
}
