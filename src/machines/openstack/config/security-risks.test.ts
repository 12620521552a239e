import { expect, it } from 'vitest';
import { listSecurityRisks } from './security-risks.ts';

const secure = { tls: { enabled: true }, networkPolicy: { nodeCIDRs: ['10.0.0.0/24'] } };
const option = (value: string) => ({ extraConfig: [{ section: 'DEFAULT', key: 'insecure_debug', value }] });

it.each([
  [{}, []],
  [{ keystone: option('false') }, []],
  [{ endpoints: { public: { ingress: {}, service: { type: 'NodePort' } } } }, []],
  [{ keystone: option('true') }, ['spec.keystone.extraConfig']],
  [{ tls: { enabled: false } }, ['spec.tls.enabled']],
  [{ networkPolicy: undefined }, ['spec.networkPolicy']],
  [{ networkPolicy: { nodeCIDRs: ['0.0.0.0/0'] } }, ['nodeCIDRs']],
  [{ endpoints: { public: { service: { backendTLS: false } } } }, ['backendTLS']],
  [{ keystone: { ldap: [{ allowUnencrypted: true }] } }, ['allowUnencrypted']],
  [{ endpoints: { public: { scheme: 'http', gateway: { backendTLS: false } } } }, ['scheme', 'backendTLS']],
  [{ nova: { policyOverrides: { a: '@', b: 'role:admin' } } }, ['spec.nova.policyOverrides.a']],
])('finds the insecure settings in %j', (spec, fields) => {
  const cr = { apiVersion: 'v1', kind: 'A', metadata: { name: 'a' }, spec: { ...secure, ...spec } };
  expect(listSecurityRisks(cr)).toEqual(fields.map((field) => expect.stringContaining(field)));
});
