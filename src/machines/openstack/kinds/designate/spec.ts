import * as z from 'zod';
import { annotationsField, loadBalancerClassField } from '../../config/spec-fields.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import {
  celValidations,
  dnsNameField,
  optionalTextField,
  qualifiedNamePattern,
} from '../../../resources/field-validation.ts';

export const designateFields = {
  nameservers: z
    .array(
      dnsNameField(
        200,
        qualifiedNamePattern,
        'each entry of nameservers must be a fully qualified hostname, such as ns1.example.org',
      ),
    )
    .min(1)
    .max(4)
    .overwrite((names) => [...new Set(names)])
    .meta({ 'x-kubernetes-list-type': 'set' })
    .default(['ns.openstack.internal'])
    .describe(
      'Hostnames in the NS records of every zone. To delegate a zone to the cloud, they must resolve to the address of the DNS Service. Defaults to ns.openstack.internal.',
    ),
  loadBalancer: z
    .strictObject({
      className: loadBalancerClassField.describe(
        'Load balancer class of the Service. Set it if the cluster has several implementations.',
      ),
      annotations: annotationsField.describe('Annotations for the Service, for example to set its IP address.'),
    })
    .meta(
      celValidations({
        rule: 'has(self.className) == has(oldSelf.className) && (!has(self.className) || self.className == oldSelf.className)',
        message:
          'loadBalancer.className must not change, because Kubernetes cannot change the class of a Service. Remove loadBalancer, wait until its Service is deleted, and add it again',
      }),
    )
    .optional()
    .describe(
      'If set, a LoadBalancer Service exposes the DNS servers on UDP and TCP port 53. An empty object ({}) is enough. If omitted, only clients inside the cluster can query them.',
    ),
};

export const designateStatusFields = {
  dnsAddress: optionalTextField(
    253,
    'Address of the DNS servers: of the load balancer if spec.loadBalancer is set, or else the cluster IP.',
  ),
};

export type DesignateSpec = ServiceSpec<typeof designateFields>;
