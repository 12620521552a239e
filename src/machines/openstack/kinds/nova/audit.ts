import { managedResourceName } from '../../../engine/render-context.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import type { AuditOptions } from '../../service/audit.ts';
import { configFileMounts } from '../../pods/service-container.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { CertificateSecretID } from '../../tls/certificate-secrets.ts';
import { novaConfigPath } from './config.ts';
import { libvirtId } from './migration-credentials.ts';
import { novaUid, type StorageSpec } from './storage.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const pki = '/etc/libvirt-client';
/** Maps the file names that libvirt expects to the keys of the certificate's Secret. */
const pkiFiles = { 'cacert.pem': 'ca.crt', 'clientcert.pem': 'tls.crt', 'clientkey.pem': 'tls.key' };
const script = pythonProgram(import.meta.url, 'scripts/audit_instances.py');

/** Compares the instances with the libvirt domains. The Job connects to each node as another compute node does. */
export const novaAudit: AuditOptions<StorageSpec> = {
  script,
  isEnabled: ({ virtType }) => virtType !== 'fake',
  settings: (scope) => {
    const pods = listComponentPods(scope, libvirtId);
    const nodes = pods.flatMap(({ nodeName, status }) =>
      nodeName && status?.hostIP ? [[nodeName, status.hostIP]] : [],
    );
    return { config: novaConfigPath, pki, nodes: Object.fromEntries(nodes) as object };
  },
  container: (scope) => {
    const secret = managedResourceName(scope, CertificateSecretID.libvirt);
    return {
      image: relatedServiceImage(scope, 'nova-api', 'nova-compute'),
      user: novaUid,
      mounts: [
        ...configFileMounts(scope, { [novaConfigPath]: 'nova.conf' }),
        ...Object.entries(pkiFiles).map(([name, file]) => ({ path: `${pki}/${name}`, secret, file })),
      ],
    };
  },
};
