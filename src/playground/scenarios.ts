import type { StoredResource } from '../machines/engine/status/stored-status.ts';
import { allowedUpgradeTargets, defaultRelease } from '../machines/openstack/upgrade/releases.ts';
import type { IconName } from '../web/pages/icon-shapes.ts';
import { Annotation } from '../machines/openstack/operator.ts';

/** The fields of an OpenStackControlPlane that the scenarios read. */
export type ControlPlane = StoredResource<{ tls: { enabled?: boolean } }>;

export interface Scenario {
  readonly id: string;
  readonly title: string;
  readonly icon: IconName;
  readonly description: string;
}

export interface FaultScenario extends Scenario {
  /** The fault to inject, in the syntax of the `--fault` flag, such as `slow:5`. */
  readonly fault: string;
  /** True if the fault has no visible effect until the user starts a change, such as an upgrade. */
  readonly affectsOnlyChanges?: boolean;
}

/** A change that the user can start. `patch` is a JSON merge patch for `target`, by default the control plane. */
interface ChangeScenario extends Scenario {
  readonly target?: { readonly kind: string; readonly name: string };
  readonly patch: object;
  /** The reason why the change cannot start, such as `Enable TLS first`. Undefined if it can start. */
  readonly unavailable?: string | undefined;
}

/** Returns the faults that the playground offers for a control plane. */
export function listFaultScenarios({ metadata: { name } }: ControlPlane): FaultScenario[] {
  return [
    {
      id: 'crash-keystone',
      title: 'Crash Keystone',
      icon: 'zap',
      description: 'The Keystone API keeps crashing. The failure spreads to every service that depends on it.',
      fault: `pod-crash:${name}-keystone-api`,
    },
    {
      id: 'database-oom',
      title: 'Exhaust database memory',
      icon: 'database',
      description: 'MariaDB is OOM-killed after each start. One root cause takes down the whole control plane.',
      fault: `pod-oom:${name}-mariadb-server`,
    },
    {
      id: 'fail-migration',
      title: 'Fail a schema migration',
      icon: 'triangle-alert',
      description: 'The next db-sync Job of Glance fails. Inject this fault, then start the upgrade to see it stop.',
      fault: `job-fail:${name}-glance-db-sync`,
      affectsOnlyChanges: true,
    },
    {
      id: 'slow-motion',
      title: 'Slow down the nodes',
      icon: 'clock',
      description: 'Pods and Jobs take five times as long, so you have time to inspect each step of a change.',
      fault: 'slow:5',
      affectsOnlyChanges: true,
    },
  ];
}

/** Returns the changes that the playground offers for a control plane. `requestId` makes a rotation request unique. */
export function listChangeScenarios({ metadata: { name }, spec }: ControlPlane, requestId: string): ChangeScenario[] {
  const release = spec?.release ?? defaultRelease;
  const [next] = allowedUpgradeTargets(release);
  const hasTls = spec?.tls?.enabled !== false;
  const rotate = (credential: string) => ({
    metadata: { annotations: { [Annotation.rotate]: `${credential}=${requestId}` } },
  });
  return [
    {
      id: 'upgrade',
      title: next === undefined ? 'Upgrade OpenStack' : `Upgrade to ${next}`,
      icon: 'circle-arrow-up',
      description: 'Upgrade one service at a time. Each service migrates its database and replaces its Pods.',
      patch: { spec: { release: next } },
      unavailable: next === undefined ? `${release} is the latest release` : undefined,
    },
    {
      id: hasTls ? 'disable-tls' : 'enable-tls',
      title: hasTls ? 'Disable TLS' : 'Enable TLS',
      icon: 'shield-check',
      description: hasTls
        ? 'Migrate the APIs and their clients to plain HTTP. You can then enable TLS again.'
        : 'Issue certificates from a built-in CA, and migrate the APIs and their clients to HTTPS.',
      patch: { spec: { tls: { enabled: !hasTls } } },
    },
    {
      id: 'rotate-ca',
      title: 'Rotate the CA',
      icon: 'refresh-cw',
      description: 'Distribute a new CA to all clients, reissue the certificates, and then retire the old CA.',
      patch: rotate('authority'),
      unavailable: hasTls ? undefined : 'Enable TLS first',
    },
    {
      id: 'rotate-password',
      title: 'Rotate a password',
      icon: 'key-round',
      description: 'Generate a new database password for Glance, and restart the Pods that use it.',
      target: { kind: 'Glance', name: `${name}-glance` },
      patch: rotate('db-password'),
    },
  ];
}

export const backupScenario: Scenario = {
  id: 'backup',
  title: 'Back up the cloud',
  icon: 'download',
  description: 'Dump the databases, encrypt them together with the keys of the services, and verify the stored files.',
};

export const restoreScenario: Scenario = {
  id: 'restore',
  title: 'Restore the last backup',
  icon: 'history',
  description: 'Back up the current data, stop the services, import the backup, and audit the result.',
};
