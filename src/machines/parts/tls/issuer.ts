import { Certificate, type KubeObject } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { applied, type Judgement } from '../applied.ts';
import { optional } from '../optional.ts';
import { currentOf, type Said } from '../said.ts';
import { commonNameOf, issuedId } from './signer.ts';
import type { Secured } from '../spec.ts';

/** What cert-manager is asked for, where the spec names an issuer. It renews it by itself. */
export function issued(names: (scope: Scope<Secured>) => readonly string[]): Child<Secured> {
  const child = applied<Secured>({
    id: issuedId,
    type: Certificate,
    want: (scope, self) => ({
      object: {
        ...objectFor(scope, self, self.id),
        spec: {
          secretName: self.nameIn(scope),
          issuerRef: scope.cr.spec.tls?.issuerRef,
          dnsNames: names(scope),
          commonName: commonNameOf(scope, names(scope)),
          ...optionalFields(scope),
          usages: ['digital signature', 'key encipherment', 'server auth'],
        },
      },
    }),
    // How long it lasts and of which type its key is may be said by a policy of the cluster.
    complete: (_, live) => live,
    judge,
  });
  return optional(child, ({ cr }) =>
    cr.spec.tls?.issuerRef === undefined
      ? { reason: 'NotNeeded', message: 'spec.tls.issuerRef is not set' }
      : undefined,
  );
}

/** The fields of a cert-manager Certificate for `tls.certificate`. Fields that the spec omits are left to cert-manager. */
function optionalFields({ cr }: Scope<Secured>): object {
  const { subject, durationHours, renewBeforeHours, keyType } = cr.spec.tls?.certificate ?? {};
  const [, algorithm, size] = /^(\w+)-P?(\d+)$/.exec(keyType ?? '') ?? [];
  return {
    ...(subject === undefined ? {} : { subject }),
    // cert-manager's webhook can rewrite durations in Go's canonical form, which would otherwise count as drift.
    ...(durationHours === undefined ? {} : { duration: `${durationHours}h0m0s` }),
    ...(renewBeforeHours === undefined ? {} : { renewBefore: `${renewBeforeHours}h0m0s` }),
    // With the rotation policy Never, cert-manager refuses to change the type of an existing key.
    ...(keyType === undefined ? {} : { privateKey: { algorithm, size: Number(size), rotationPolicy: 'Always' } }),
  };
}

function judge({ cr }: Scope<Secured>, live: KubeObject): Judgement {
  const { kind, name } = cr.spec.tls?.issuerRef ?? {};
  const [at, issuer] = [`Certificate/${live.metadata.name}`, `${kind}/${name}`];
  const { conditions = [] } = (live['status'] ?? {}) as { conditions?: readonly Said[] };
  const [[ready], [issuing]] = [currentOf(live, conditions, 'Ready'), currentOf(live, conditions, 'Issuing')];
  if (ready?.status === 'True')
    return { is: 'ready', settled: true, reason: 'Ready', message: `${at} is signed by ${issuer}` };
  const said = (issuing ?? ready)?.message?.slice(0, 300) ?? 'cert-manager has not reported a status yet';
  const message = `${at} is waiting to be signed by ${issuer}: ${said}`;
  return { is: 'blocked', settled: false, reason: 'CertificatePending', message, stalled: issuing?.status === 'False' };
}
