import { apply, get, MERGE, patch, post, put, remove, type Subject } from '../step.ts';
import { core, objectOf, service } from './paths.ts';

const TABLE = { headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' } };
const network = (rest: string): string => `/apis/networking.k8s.io/v1/namespaces/{ns}/${rest}`;
const policy = (name: string, spec?: object): object =>
  objectOf('networking.k8s.io/v1', 'NetworkPolicy', name, spec === undefined ? {} : { spec });
const ingress = (name: string, spec: object): object => objectOf('networking.k8s.io/v1', 'Ingress', name, { spec });
const backend = { service: { name: 'a', port: { number: 80 } } };
const path = { path: '/', pathType: 'Prefix', backend };
const rule = (host: string): object => ({ host, http: { paths: [path] } });

/** What says who may reach Pods, and what leads to them from outside. */
export const networks: Subject = {
  name: 'network',
  scenarios: [
    {
      name: 'a NetworkPolicy, with what the server fills in',
      steps: [
        post(network('networkpolicies'), policy('none')),
        post(
          network('networkpolicies'),
          policy('a', {
            podSelector: { matchLabels: { app: 'x' } },
            ingress: [{ from: [{ podSelector: {} }, { ipBlock: { cidr: '10.0.0.0/24' } }], ports: [{ port: 5672 }] }],
          }),
        ),
        post(network('networkpolicies'), policy('out', { podSelector: {}, egress: [{ ports: [{ port: 53 }] }] })),
        apply(
          'me',
          network('networkpolicies/b'),
          policy('b', { podSelector: {}, policyTypes: ['Ingress'], ingress: [{}] }),
        ),
        patch(MERGE, network('networkpolicies/a'), { spec: { ingress: [] } }),
        get(network('networkpolicies'), TABLE),
        get(network('networkpolicies/a/status')),
        remove(network('networkpolicies/a')),
      ],
    },
    {
      name: 'an Ingress',
      steps: [
        post(network('ingresses'), ingress('a', { rules: [rule('a.example.org'), rule('b.example.org')] })),
        post(
          network('ingresses'),
          ingress('b', {
            ingressClassName: 'x',
            tls: [{ hosts: ['c.example.org'], secretName: 's' }],
            rules: [rule('c.example.org')],
          }),
        ),
        post(network('ingresses'), ingress('c', { defaultBackend: backend })),
        patch(MERGE, network('ingresses/b/status'), { status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } } }),
        patch(MERGE, network('ingresses/a'), { spec: { rules: [rule('d.example.org')] } }),
        get(network('ingresses'), TABLE),
        remove(network('ingresses/a')),
      ],
    },
    {
      name: 'Services that lead in from outside',
      steps: [
        post(
          core('services'),
          service('a', { spec: { type: 'NodePort', selector: { app: 'x' }, ports: [{ port: 80, nodePort: 30_123 }] } }),
        ),
        post(
          core('services'),
          service('b', {
            spec: { type: 'LoadBalancer', selector: { app: 'x' }, ports: [{ port: 80, nodePort: 30_124 }] },
          }),
        ),
        put(
          core('services/a'),
          service('a', {
            spec: {
              type: 'NodePort',
              selector: { app: 'y' },
              ports: [{ port: 80, targetPort: 8080, nodePort: 30_123 }],
            },
          }),
        ),
        patch(MERGE, core('services/b/status'), {
          status: { loadBalancer: { ingress: [{ ip: '192.0.2.1', ipMode: 'VIP' }] } },
        }),
        remove(core('services/a')),
      ],
    },
  ],
};
