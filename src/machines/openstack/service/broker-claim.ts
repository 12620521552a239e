import { asset, withPythonModules } from '../../engine/asset.ts';
import { type ManagedResource, unneeded } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import type { MessagingSpec } from './messaging.ts';
import type { NotificationsSpec } from './notifications.ts';
import { configFileMounts, kollaVenvBinary } from './service-container.ts';
import { storeOwnerEnv, storeOwnerModule, withStoreOwner } from './store-owner.ts';

const id = 'broker-claim';
const configPath = `/etc/${id}/service.conf`;

export const brokerClaimScript = withPythonModules(storeOwnerModule, asset(import.meta.url, 'scripts/claim_broker.py'));

function listExternalBrokers({ cr, kind, name }: RenderContext<unknown>) {
  const { messageQueue, notifications } = cr.spec as Partial<MessagingSpec> & NotificationsSpec;
  // Clouds with different names can share a virtual host for notifications. For RPC, they would share their queues.
  return [
    { purpose: 'RPC', secret: messageQueue?.secretName, marker: `owner.${kind.toLowerCase()}` },
    { purpose: 'notifications', secret: notifications?.external?.secretName, marker: `owner.${name}` },
  ].flatMap(({ secret, ...broker }) => (secret === undefined ? [] : { ...broker, secret }));
}

/**
 * Declares the Job `-broker-claim`, which marks the external brokers of a service as its own (ADR 105). It belongs in a
 * step before those whose Pods use a broker.
 *
 * @param options `configFile` is the key of the main oslo.config file in the `-config` Secret.
 */
export function brokerClaimJob<Spec>(options: {
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  readonly configFile: string;
}): ManagedResource<Spec> {
  const job = jobResource<Spec>({
    id,
    inputs: (scope) => {
      const urls = listExternalBrokers(scope).map(({ purpose, secret }) => [
        purpose,
        secretDigest(scope, { secret, key: 'transport_url', providedBy: 'user' }) ?? '',
      ]);
      return { ...Object.fromEntries(urls), ...storeOwnerEnv(scope) };
    },
    container: (scope) => {
      const markers = listExternalBrokers(scope).map(({ purpose, marker }) => `${purpose}=${marker}`);
      return {
        image: options.image(scope),
        user: options.uid,
        command: [kollaVenvBinary('python3'), '-c', brokerClaimScript, configPath, ...markers],
        servers: [],
        env: storeOwnerEnv(scope),
        mounts: configFileMounts(scope, { [configPath]: options.configFile }),
      };
    },
  });
  return optionalResource({ ...job, observe: (scope) => withStoreOwner(scope, id, job.observe(scope)) }, (scope) =>
    listExternalBrokers(scope).length > 0 ? undefined : { ...unneeded, message: 'The service uses no external broker' },
  );
}
