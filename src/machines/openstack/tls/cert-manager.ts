import * as z from 'zod';
import { Certificate } from '../../../kube/object.ts';
import { completedAs, type ManagedResource } from '../../engine/managed-resource.ts';
import { buildManagedObject } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { serverSideAppliedResource, type HealthResult } from '../../resources/applied-resource.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { currentConditionsOfType } from '../../resources/conditions.ts';
import { apiCertificateCommonName, certManagerCertificateId, splitCertificateHosts } from './candidate-certificate.ts';
import type { TlsSpec } from './tls-spec.ts';
import { durationToSeconds } from '../../../kube/time.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';

/**
 * Declares the cert-manager Certificate of an API if the spec names an issuer. cert-manager renews the certificate
 * automatically.
 */
export function certManagerCertificate(
  getDnsNames: (scope: RenderContext<TlsSpec>) => readonly string[],
): ManagedResource<TlsSpec> {
  const resource = serverSideAppliedResource<TlsSpec, Certificate>({
    id: certManagerCertificateId,
    type: Certificate,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, self.id),
        spec: {
          secretName: self.name(scope),
          issuerRef: scope.cr.spec.tls?.issuerRef,
          dnsNames: getDnsNames(scope),
          commonName: apiCertificateCommonName(scope, getDnsNames(scope)),
          ...optionalFields(scope),
          usages: ['digital signature', 'key encipherment', 'server auth'],
        },
      },
    }),
    // Accept any fields that others add to the Certificate's spec, because a cluster policy may set the lifetime and
    // the key type.
    withDefaults: (_, live) => live,
    assessHealth: assessCertificateHealth,
  });
  return optionalResource(resource, ({ cr }) =>
    cr.spec.tls?.issuerRef === undefined ? 'spec.tls.issuerRef is not set' : undefined,
  );
}

/** The fields of a cert-manager Certificate that the spec can omit. The cert-manager defaults then apply. */
function optionalFields(scope: RenderContext<TlsSpec>): object {
  const { ipAddresses } = splitCertificateHosts(scope);
  const { subject, duration, renewBefore, keyType } = scope.cr.spec.tls?.certificate ?? {};
  const [, algorithm, size] = /^(\w+)-P?(\d+)$/.exec(keyType ?? '') ?? [];
  return {
    ...(ipAddresses.length === 0 ? {} : { ipAddresses }),
    // Omit an empty subject, because server-side apply fails if it removes the last key of a map that stays.
    ...(Object.keys(subject ?? {}).length === 0 ? {} : { subject }),
    // Write durations in Go's canonical form. cert-manager's webhook can rewrite other forms, which the operator would
    // treat as drift.
    ...(duration === undefined ? {} : { duration: `${durationToSeconds(duration) / 3600}h0m0s` }),
    ...(renewBefore === undefined ? {} : { renewBefore: `${durationToSeconds(renewBefore) / 3600}h0m0s` }),
    // Set `rotationPolicy: Always`, because with `Never` cert-manager refuses to change the type of an existing key.
    ...(keyType === undefined ? {} : { privateKey: { algorithm, size: Number(size), rotationPolicy: 'Always' } }),
  };
}

/** A Certificate that stays unsigned this long is a fault. An ACME issuer can need several minutes. */
const signingDeadlineMs = 600_000;

/** The time at which the operator first saw a Certificate whose conditions were all out of date. */
const unreportedSinceEntry = defineEntry(`${certManagerCertificateId}-unreported-since`, 'resource', z.string());

function assessCertificateHealth({ cr, now, checkpoint }: RenderContext<TlsSpec>, live: Certificate): HealthResult {
  const { kind, name } = cr.spec.tls?.issuerRef ?? {};
  const [certificateLabel, issuer] = [`Certificate/${live.metadata.name}`, `${kind}/${name}`];
  const { conditions = [] } = live.status ?? {};
  const [[ready], [issuing]] = [
    currentConditionsOfType(live, conditions, 'Ready'),
    currentConditionsOfType(live, conditions, 'Issuing'),
  ];
  // After a change to the Certificate's spec, its old conditions do not show when the wait for signing began. Record
  // that time in the checkpoint until cert-manager reports on the new generation.
  const hasOnlyStaleConditions = conditions.length > 0 && (issuing ?? ready) === undefined;
  const unreportedSince = hasOnlyStaleConditions
    ? (unreportedSinceEntry.read(checkpoint) ?? new Date(now).toISOString())
    : undefined;
  const checkpointPatch = { entries: unreportedSinceEntry.write(unreportedSince) };
  if (ready?.status === 'True') {
    const message = `${certificateLabel} is signed by ${issuer}`;
    return { ...completedAs('Ready', message), checkpointPatch };
  }
  const detail =
    (issuing ?? ready)?.message?.slice(0, 300) ?? 'cert-manager has not reported the status of the Certificate yet';
  const message = `${certificateLabel} is waiting to be signed by ${issuer}: ${detail}`;
  const pendingSince =
    conditions.length === 0 ? live.metadata.creationTimestamp : (issuing ?? ready)?.lastTransitionTime;
  return {
    ...signingDeadline(unreportedSince ?? pendingSince, now),
    checkpointPatch,
    health: 'blocked',
    completed: false,
    reason: 'CertificatePending',
    message,
    stalled: issuing?.status === 'False',
  };
}

/** Returns a fault if the signing deadline has passed. Otherwise, schedules a reconcile for the deadline. */
function signingDeadline(pendingSince: string | undefined, now: number): Pick<HealthResult, 'severity' | 'requeueAt'> {
  if (pendingSince === undefined) return {};
  const deadline = Date.parse(pendingSince) + signingDeadlineMs;
  return deadline > now ? { requeueAt: deadline } : { severity: 'Disrupted' };
}
