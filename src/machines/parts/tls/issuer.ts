import { Certificate, type KubeObject } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { applied, type Judgement } from '../applied.ts';
import { optional } from '../optional.ts';
import { currentOf, type Said } from '../said.ts';
import { issuedId } from './signer.ts';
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
          usages: ['digital signature', 'key encipherment', 'server auth'],
        },
      },
    }),
    // How long it lasts and of which type its key is may be said by a policy of the cluster.
    complete: (_, live) => live,
    judge,
  });
  return optional(child, ({ cr }) =>
    cr.spec.tls?.issuerRef === undefined ? { reason: 'NotNeeded', message: 'no issuer is named' } : undefined,
  );
}

function judge({ cr }: Scope<Secured>, live: KubeObject): Judgement {
  const { kind, name } = cr.spec.tls?.issuerRef ?? {};
  const [at, issuer] = [`Certificate/${live.metadata.name}`, `${kind}/${name}`];
  const { conditions = [] } = (live['status'] ?? {}) as { conditions?: readonly Said[] };
  const [[ready], [issuing]] = [currentOf(live, conditions, 'Ready'), currentOf(live, conditions, 'Issuing')];
  if (ready?.status === 'True')
    return { is: 'ready', settled: true, reason: 'Ready', message: `${at} is signed by ${issuer}` };
  const said = (issuing ?? ready)?.message?.slice(0, 300) ?? 'cert-manager has not looked at it';
  const message = `${at} waits for ${issuer} to sign it: ${said}`;
  return { is: 'blocked', settled: false, reason: 'CertificatePending', message, stalled: issuing?.status === 'False' };
}
