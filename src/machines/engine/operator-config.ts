import type { OperatorConfig } from './render-context.ts';

export const defaultOperatorConfig: OperatorConfig = {
  imagePrefix: 'quay.io/openstack.kolla',
  allowedImages: [],
  distro: 'ubuntu-noble',
  release: undefined,
  pullSecret: undefined,
  jobDeadlineSeconds: 3600,
  allowPrivileged: false,
};
