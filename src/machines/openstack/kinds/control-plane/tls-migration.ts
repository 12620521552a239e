import type { KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { Label } from '../../../engine/annotations.ts';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../../engine/workflow.ts';
import { hasPodFinished } from '../../../resources/pods/pods.ts';
import { tlsModes } from '../../tls/tls-spec.ts';
import type { ComponentWait } from './component-resource.ts';
import {
  isTlsEnabled,
  getCertificateStatus,
  getTlsSpec,
  isRollingOut,
  type ControlPlaneTlsSpec,
  type LiveApis,
  type TlsChange,
  type TlsMode,
} from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/** The migration of the APIs of a running control plane to or from TLS. */
export interface TlsMigration {
  readonly workflow: Workflow<ControlPlaneTlsSpec>;
  /** Returns the TLS mode to put in the spec of the service `id`, according to the workflow's current state. */
  readonly modeOf: (scope: Scope, id: string) => TlsMode;
  /** Returns the change that is being rolled out, such as `enable`. Returns undefined in `Idle` and `Pending`. */
  readonly change: (scope: Scope) => TlsChange | undefined;
  /**
   * Returns a status message if the HTTP ports cannot close yet, because a terminating Pod of the service `id` may
   * still call them. Otherwise returns undefined.
   */
  readonly findWait: (scope: Scope, id: string) => ComponentWait | undefined;
}

/**
 * How often the control plane checks whether a service's terminating Pod has exited. It must poll, because changes to
 * those Pods do not trigger its reconcile.
 */
const podPollIntervalMs = 2000;

const modeSequence: readonly TlsMode[] = [undefined, ...tlsModes];
const rankOf = (mode: TlsMode): number => modeSequence.indexOf(mode);
const currentMode = (api: KubeObject): TlsMode => getTlsSpec(api).tls?.mode;

/**
 * Maps a workflow state to the TLS mode that it sets on the APIs (undefined means plain HTTP), and to the change that
 * it belongs to. In a state that is not listed, each API keeps its mode. With `callersFirst`, an API changes
 * its mode only after the services that call it have changed and are Ready.
 */
const stages: Readonly<Record<string, { mode: TlsMode; change: TlsChange; callersFirst?: true }>> = {
  OpeningTLSPorts: { mode: 'Optional', change: 'enable' },
  AdvertisingTLS: { mode: 'Advertised', change: 'enable' },
  MovingClientsToTLS: { mode: 'Preferred', change: 'enable' },
  ClosingHTTPPorts: { mode: 'Required', change: 'enable' },
  OpeningHTTPPorts: { mode: 'Preferred', change: 'disable' },
  MovingClientsToHTTP: { mode: 'Optional', change: 'disable' },
  ClosingTLSPorts: { mode: undefined, change: 'disable', callersFirst: true },
  Canceling: { mode: undefined, change: 'cancel' },
};

/**
 * Defines the workflow that enables or disables TLS without interrupting requests (ADR 18). Its state is
 * derived from the TLS modes in the specs of the services. A new control plane starts directly in the target mode.
 *
 * @param needsPlainHttp Returns true if a client, such as an Ingress, connects over plain HTTP regardless of the
 * Keystone catalog. The HTTP ports then stay open.
 */
export function defineTlsMigration(
  serviceIds: readonly string[],
  getApis: (scope: Scope) => LiveApis,
  needsPlainHttp: (scope: Scope) => boolean,
): TlsMigration {
  const observe = cachedPerContext((scope: Scope) => {
    const target = isTlsEnabled(scope) ? (needsPlainHttp(scope) ? 'Preferred' : 'Required') : undefined;
    return observeModes(scope, Object.values(getApis(scope)), target);
  });
  const when = (holds: (modes: ReturnType<typeof observe>) => boolean) => (scope: Scope) => holds(observe(scope));
  // Old Pods can outlive a completed rollout while they finish their requests, and they still call other APIs over
  // HTTP. Wait for them to exit before the first HTTP port closes.
  const haveOldPodsExited = (scope: Scope): boolean =>
    observe(scope).isAnyHttpPortClosed || Object.values(getApis(scope)).every((api) => !findTerminatingPod(scope, api));
  const workflow = defineWorkflow({
    name: 'TLSMigration',
    description: 'Enables or disables TLS for the APIs of a running control plane without interrupting requests.',
    activity: 'Progressing',
    guards: {
      'TLS mode changed': when(({ change }) => change !== undefined),
      'ready to enable TLS': when(({ change, hasReached }) => change === 'enable' && hasReached(undefined)),
      'all APIs serve TLS': when(({ hasReached }) => hasReached('Optional')),
      'catalog lists HTTPS': when(({ hasReached }) => hasReached('Advertised')),
      'all clients use TLS': (scope: Scope) => {
        const { target, hasReached } = observe(scope);
        return target === 'Required' && hasReached('Preferred') && haveOldPodsExited(scope);
      },
      'ready to disable TLS': when(({ change, hasReturnedTo }) => change === 'disable' && hasReturnedTo('Required')),
      'all APIs serve HTTP': when(
        ({ target, isPartlyOnHttp, hasReturnedTo }) =>
          isPartlyOnHttp || (target === undefined && hasReturnedTo('Preferred')),
      ),
      'all clients use HTTP': when(({ hasReturnedTo }) => hasReturnedTo('Optional')),
      'certificate never issued': when(({ change, target }) => change === 'cancel' && target === undefined),
    },
    states: {
      Idle: {
        description: 'All APIs are in the TLS mode that the spec requires.',
        transitions: [{ guard: 'TLS mode changed', target: 'Pending' }],
      },
      Pending: {
        description: 'The TLS mode stays unchanged until all services are Ready.',
        transitions: [
          { guard: 'ready to enable TLS', target: 'OpeningTLSPorts' },
          { guard: 'ready to disable TLS', target: 'OpeningHTTPPorts' },
          { guard: 'certificate never issued', target: 'Canceling' },
        ],
      },
      OpeningTLSPorts: {
        description: 'The APIs restart to serve HTTPS in addition to HTTP.',
        runs: serviceIds,
        transitions: [{ guard: 'all APIs serve TLS', target: 'AdvertisingTLS' }],
      },
      AdvertisingTLS: {
        description: 'The Keystone catalog switches to the HTTPS endpoints.',
        runs: serviceIds,
        transitions: [{ guard: 'catalog lists HTTPS', target: 'MovingClientsToTLS' }],
      },
      MovingClientsToTLS: {
        description: 'The services and the Gateway switch to the HTTPS endpoints.',
        runs: serviceIds,
        transitions: [{ guard: 'all clients use TLS', target: 'ClosingHTTPPorts' }],
      },
      ClosingHTTPPorts: { description: 'The APIs restart to close their HTTP ports.', runs: serviceIds },
      OpeningHTTPPorts: {
        description: 'The APIs restart to serve HTTP in addition to HTTPS.',
        runs: serviceIds,
        transitions: [{ guard: 'all APIs serve HTTP', target: 'MovingClientsToHTTP' }],
      },
      MovingClientsToHTTP: {
        description: 'The catalog, the services and the Gateway switch to the HTTP endpoints.',
        runs: serviceIds,
        transitions: [{ guard: 'all clients use HTTP', target: 'ClosingTLSPorts' }],
      },
      ClosingTLSPorts: {
        description: 'The APIs close their HTTPS ports one at a time, callers first.',
        runs: serviceIds,
      },
      Canceling: {
        description: 'TLS was disabled before the APIs had certificates, so all APIs return to HTTP at the same time.',
        rollsBack: true,
        runs: serviceIds,
      },
    },
  });
  return {
    workflow,
    change: (scope) => stages[scope.workflowState(workflow)]?.change,
    findWait: (scope, id) => {
      const api = getApis(scope)[id];
      const isWaiting = scope.workflowState(workflow) === 'MovingClientsToTLS' && observe(scope).target === 'Required';
      const pod = isWaiting && api !== undefined ? findTerminatingPod(scope, api) : undefined;
      return (
        pod && {
          message: `Pod/${pod.metadata.name} is terminating and may still call the APIs over HTTP. The HTTP ports close after it has exited`,
          requeueAt: scope.now + podPollIntervalMs,
        }
      );
    },
    modeOf: (scope, id) => {
      const apis = getApis(scope);
      const live = apis[id];
      if (live === undefined) return observe(scope).modeOfNewApi;
      const stage = stages[scope.workflowState(workflow)];
      if (stage === undefined) return currentMode(live);
      const callers = stage.callersFirst ? Object.values(apis).slice(0, Object.keys(apis).indexOf(id)) : [];
      const isNext = callers.every((api) => currentMode(api) === stage.mode && isSettled(api));
      return isNext ? stage.mode : currentMode(live);
    },
  };
}

/**
 * Returns a terminating Pod of a service, if there is one. It ignores Pods whose grace period has ended, because their
 * node may be down.
 */
function findTerminatingPod({ lookup, now }: Scope, api: KubeObject): KubeObject | undefined {
  return lookup.namespacePods().find((pod) => {
    const { labels = {}, deletionTimestamp = '' } = pod.metadata;
    const isOwn = labels[Label.name] === api.kind.toLowerCase() && labels[Label.instance] === api.metadata.name;
    return isOwn && Date.parse(deletionTimestamp) > now && !hasPodFinished(pod);
  });
}

/** Compares the modes of the existing APIs with the target mode. */
function observeModes(scope: Scope, apis: readonly KubeObject[], target: TlsMode) {
  const ranks = apis.length === 0 ? [rankOf(target)] : apis.map((api) => rankOf(currentMode(api)));
  const [lowest, highest] = [Math.min(...ranks), Math.max(...ranks)];
  const areSettled = lowest === highest && apis.every(isSettled);
  // An interrupted move to HTTP must finish before it is reversed. Otherwise, the clients would restart before the
  // catalog lists HTTPS again, and keep the HTTP URLs.
  const isPartlyOnHttp = lowest === rankOf('Optional') && highest === rankOf('Preferred');
  const findChange = (): TlsChange | undefined => {
    if (isPartlyOnHttp) return 'disable';
    if (rankOf(target) > lowest) return 'enable';
    if (rankOf(target) === highest)
      return (['enable', 'disable', 'cancel'] as const).find((change) => isRollingOut(scope, apis, change));
    // An API that never received a certificate cannot become Ready and has no TLS clients. The operator therefore does
    // not wait for it when it disables TLS.
    const withoutCertificate = apis.filter((api) => currentMode(api) && getCertificateStatus(api) === undefined).length;
    const isUnused = withoutCertificate >= (modeSequence[highest] === 'Optional' ? 1 : apis.length);
    return target === undefined && isUnused ? 'cancel' : 'disable';
  };
  return {
    target,
    change: findChange(),
    isPartlyOnHttp,
    isAnyHttpPortClosed: highest === rankOf('Required'),
    modeOfNewApi: modeSequence[rankOf(target) > lowest ? highest : lowest],
    /** Returns true if all APIs are Ready in `mode`, or if an API has already moved on to a stricter mode. */
    hasReached: (mode: TlsMode): boolean => highest > rankOf(mode) || (areSettled && highest === rankOf(mode)),
    /** Returns true if all APIs are Ready in `mode`, or if an API has already moved on to a less strict mode. */
    hasReturnedTo: (mode: TlsMode): boolean => lowest < rankOf(mode) || (areSettled && lowest === rankOf(mode)),
  };
}
