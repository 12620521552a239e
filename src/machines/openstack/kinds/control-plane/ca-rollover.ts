import type { KubeObject } from '../../../../kube/object.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { KubernetesLabel, Label } from '../../../engine/annotations.ts';
import { cachedPerContext, hasPassed, type RenderContext } from '../../../engine/render-context.ts';
import { defineWorkflow, type Workflow } from '../../../engine/workflow.ts';
import { mergePemBundles, subtractPemBundle } from '../../tls/ca-bundle.ts';
import type { ComponentWait } from './component-resource.ts';
import {
  getCertificateStatus,
  getTlsSpec,
  isRollingOut,
  type ControlPlaneTlsSpec,
  type LiveApis,
  type TlsChange,
  type TrustBundles,
} from './service-tls.ts';

type Scope = RenderContext<ControlPlaneTlsSpec>;

/** The replacement of the CA that signs the API certificates. */
export interface ApiCARollover {
  readonly workflow: Workflow<ControlPlaneTlsSpec>;
  /** Returns the CA bundles to put in the spec of the service `id`, according to the workflow's current state. */
  readonly trustOf: (scope: Scope, id: string) => TrustBundles;
  /** Returns `remove-ca` in the state `RemovingOldCA`, and otherwise undefined. */
  readonly change: (scope: Scope) => TlsChange | undefined;
  /** Returns why the rollover waits for the service `id` although it is Ready, or undefined if it does not. */
  readonly findWait: (scope: Scope, id: string) => ComponentWait | undefined;
}

/**
 * Defines the workflow that replaces the CA of the APIs (ADR 17). All services trust the new CA before it signs a
 * certificate, and they trust the old CA while any API uses it. A service trusts the CAs in both `caBundle` and
 * `nextCABundle`, but serves a new certificate only if its CA is in `caBundle`.
 */
export function defineApiCARollover(serviceIds: readonly string[], getApis: (scope: Scope) => LiveApis): ApiCARollover {
  const observe = cachedPerContext((scope: Scope) => {
    const apis = Object.values(getApis(scope));
    return observeCAs(scope, apis);
  });
  const workflow = defineWorkflow({
    name: 'CARollover',
    description: 'Replaces the CA of the API certificates without interrupting requests.',
    activity: 'Progressing',
    runType: 'Rotation',
    guards: {
      'CA replaced': (scope: Scope) => observe(scope).isReplaced,
      'all services trust new CA': (scope: Scope) => observe(scope).isNewCATrusted,
      'no API uses old CA': (scope: Scope) => observe(scope).isOldCAUnused,
    },
    states: {
      Idle: {
        description: 'No CA rollover is in progress.',
        transitions: [{ guard: 'CA replaced', target: 'DistributingCA' }],
      },
      DistributingCA: {
        description: 'The services restart to trust the new CA. The APIs keep their old certificates.',
        runs: serviceIds,
        transitions: [{ guard: 'all services trust new CA', target: 'ReplacingCertificates' }],
      },
      ReplacingCertificates: {
        description: 'The APIs restart to serve certificates that the new CA signed.',
        runs: serviceIds,
        transitions: [{ guard: 'no API uses old CA', target: 'RemovingOldCA' }],
      },
      RemovingOldCA: { description: 'The services restart to stop trusting the old CA.', runs: serviceIds },
    },
  });
  return {
    workflow,
    change: (scope) => (scope.workflowState(workflow) === 'RemovingOldCA' ? 'remove-ca' : undefined),
    findWait: (scope, id) => {
      const api = scope.workflowState(workflow) === 'DistributingCA' ? getApis(scope)[id] : undefined;
      const pod = api && findDrainingPod(scope, api);
      const message = `Pod/${pod?.metadata.name} does not trust the new CA, and is finishing its requests`;
      // The deletion of a service's Pod triggers no reconcile of the control plane.
      return pod && { message, requeueAt: scope.now + 2000 };
    },
    trustOf: (scope, id) => {
      const state = scope.workflowState(workflow);
      const { activeCAs, newCAs } = observe(scope);
      const caBundle = mergePemBundles(
        activeCAs,
        // Keep the service's current CAs until the state `RemovingOldCA`. Also keep them if no API reports its CA in
        // its status, because the CAs in use are then unknown.
        state === 'RemovingOldCA' && activeCAs !== '' ? undefined : getTlsSpec(getApis(scope)[id]).tls?.caBundle,
        state === 'ReplacingCertificates' ? newCAs : undefined,
      );
      const nextCABundle = state === 'DistributingCA' ? subtractPemBundle(newCAs, caBundle) : '';
      return { ...(caBundle !== '' && { caBundle }), ...(nextCABundle !== '' && { nextCABundle }) };
    },
  };
}

/** Returns a replaced Pod of a service that is within its grace period. It can still call other APIs. */
function findDrainingPod(scope: Scope, { metadata: { name } }: KubeObject): KubeObject | undefined {
  return scope.lookup
    .namespacePods()
    .find(
      ({ metadata: { labels, deletionTimestamp } }) =>
        deletionTimestamp !== undefined &&
        labels?.[Label.instance] === name &&
        !(KubernetesLabel.job in labels) &&
        !hasPassed(scope, Date.parse(deletionTimestamp)),
    );
}

/** Compares the CAs that the APIs use, or are about to use, with the CAs that the services trust. */
function observeCAs(scope: Scope, apis: readonly KubeObject[]) {
  const hasDrainingPods = () => apis.some((api) => findDrainingPod(scope, api) !== undefined);
  const certificates = apis.map(getCertificateStatus);
  const activeCAs = mergePemBundles(...new Set(certificates.map((certificate) => certificate?.caBundle)));
  const newCAs = mergePemBundles(...certificates.map((certificate) => certificate?.nextCABundle));
  const bundles = apis.map((api) => getTlsSpec(api).tls ?? { caBundle: undefined, nextCABundle: undefined });
  const contains = (bundle: string | undefined, cas: string | undefined): boolean =>
    cas === undefined || cas === bundle || subtractPemBundle(cas, bundle) === '';
  const isOldCAListed = activeCAs !== '' && bundles.some(({ caBundle }) => !contains(activeCAs, caBundle));
  const areReady = apis.every(isSettled);
  return {
    activeCAs,
    newCAs,
    isReplaced: newCAs !== '' || isOldCAListed || isRollingOut(scope, apis, 'remove-ca'),
    // The new CA is trusted once all services are Ready with it in `nextCABundle`. A CA that is already in `caBundle`
    // also counts, because the workflow moves it there only after that rollout.
    isNewCATrusted: bundles.every(
      ({ caBundle, nextCABundle }) =>
        contains(caBundle, newCAs) ||
        (areReady && contains(mergePemBundles(caBundle, nextCABundle), newCAs) && !hasDrainingPods()),
    ),
    isOldCAUnused: newCAs === '' && (areReady || !isOldCAListed),
  };
}
