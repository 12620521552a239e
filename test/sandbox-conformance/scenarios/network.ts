import { apply, get, MERGE_PATCH, patch, post, put, remove, type ConformanceSuite } from '../step.ts';
import { coreApiPath, buildKubeObject, serviceObject } from './fixtures.ts';

const TABLE = { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } };
const networkingPath = (rest: string): string => `/apis/networking.k8s.io/v1/namespaces/{ns}/${rest}`;
const policy = (name: string, spec?: object): object =>
  buildKubeObject('networking.k8s.io/v1', 'NetworkPolicy', name, spec === undefined ? {} : { spec });
const ingress = (name: string, spec: object): object =>
  buildKubeObject('networking.k8s.io/v1', 'Ingress', name, { spec });
const backend = { service: { name: 'a', port: { number: 80 } } };
const path = { path: '/', pathType: 'Prefix', backend };
const rule = (host: string): object => ({ host, http: { paths: [path] } });

/** Covers NetworkPolicies, Ingresses and externally exposed Services. */
export const networkingSuite: ConformanceSuite = {
  name: 'network',
  scenarios: [
    {
      name: 'a NetworkPolicy with server defaults',
      steps: [
        post(networkingPath('networkpolicies'), policy('none')),
        post(
          networkingPath('networkpolicies'),
          policy('a', {
            podSelector: { matchLabels: { app: 'x' } },
            ingress: [{ from: [{ podSelector: {} }, { ipBlock: { cidr: '10.0.0.0/24' } }], ports: [{ port: 5672 }] }],
          }),
        ),
        post(
          networkingPath('networkpolicies'),
          policy('out', { podSelector: {}, egress: [{ ports: [{ port: 53 }] }] }),
        ),
        apply(
          'me',
          networkingPath('networkpolicies/b'),
          policy('b', { podSelector: {}, policyTypes: ['Ingress'], ingress: [{}] }),
        ),
        patch(MERGE_PATCH, networkingPath('networkpolicies/a'), { spec: { ingress: [] } }),
        get(networkingPath('networkpolicies'), TABLE),
        get(networkingPath('networkpolicies/a/status')),
        remove(networkingPath('networkpolicies/a')),
      ],
    },
    {
      name: 'an Ingress',
      steps: [
        post(networkingPath('ingresses'), ingress('a', { rules: [rule('a.example.org'), rule('b.example.org')] })),
        post(
          networkingPath('ingresses'),
          ingress('b', {
            ingressClassName: 'x',
            tls: [{ hosts: ['c.example.org'], secretName: 's' }],
            rules: [rule('c.example.org')],
          }),
        ),
        post(networkingPath('ingresses'), ingress('c', { defaultBackend: backend })),
        patch(MERGE_PATCH, networkingPath('ingresses/b/status'), {
          status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } },
        }),
        patch(MERGE_PATCH, networkingPath('ingresses/a'), { spec: { rules: [rule('d.example.org')] } }),
        get(networkingPath('ingresses'), TABLE),
        remove(networkingPath('ingresses/a')),
      ],
    },
    {
      name: 'externally reachable Services',
      steps: [
        post(
          coreApiPath('services'),
          serviceObject('a', {
            spec: { type: 'NodePort', selector: { app: 'x' }, ports: [{ port: 80, nodePort: 30_123 }] },
          }),
        ),
        post(
          coreApiPath('services'),
          serviceObject('b', {
            spec: { type: 'LoadBalancer', selector: { app: 'x' }, ports: [{ port: 80, nodePort: 30_124 }] },
          }),
        ),
        put(
          coreApiPath('services/a'),
          serviceObject('a', {
            spec: {
              type: 'NodePort',
              selector: { app: 'y' },
              ports: [{ port: 80, targetPort: 8080, nodePort: 30_123 }],
            },
          }),
        ),
        patch(MERGE_PATCH, coreApiPath('services/b/status'), {
          status: { loadBalancer: { ingress: [{ ip: '192.0.2.1', ipMode: 'VIP' }] } },
        }),
        remove(coreApiPath('services/a')),
      ],
    },
  ],
};
