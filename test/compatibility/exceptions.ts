/** The changes that break something that the documentation of version 0.3.0 describes. See CONTRIBUTING.md. */

export interface Exception {
  /** The words of the changelog, under "Breaking changes", that tell users what to do. */
  readonly upgradeStep: string;
  /**
   * That step, applied to the samples, documents and examples of version 0.3.0. Each edit replaces all occurrences of
   * `from`. The list is empty if no file that the tests run is affected.
   */
  readonly edits: readonly { readonly file: string; readonly from: string; readonly to: string }[];
}

export const exceptions: Readonly<Record<string, Exception>> = {
  'Services and Ingresses use TLS by default': {
    upgradeStep: 'Set `backendTLS` in `endpoints.public.service` or `endpoints.public.ingress`',
    edits: [],
  },
  'an LDAP domain needs a CA or allows clear text': {
    upgradeStep: 'needs `caSecretName`, or `allowUnencrypted: true`',
    edits: [],
  },
  'a domain is not an IP address': {
    upgradeStep: 'Move the address to `endpoints.public.service.address`',
    edits: [],
  },
  'a compute node reserves more memory': {
    upgradeStep: 'To keep the old capacity, set `reserved_host_memory_mb` to `512`',
    edits: [],
  },
  'a node with a link fault is not ready': {
    upgradeStep: 'repair the link or lower `tunnelMTU`',
    edits: [],
  },
  'a protected cloud denies the foreground deletion of a child': {
    upgradeStep: 'Omit the flag, or first annotate the resource with `allow-deletion`',
    edits: [],
  },
  'the web UI has a random host name': {
    upgradeStep: 'open the printed link in Chrome, Edge or Firefox',
    edits: [],
  },
  'an upgrade waits for a backup or an approval': {
    upgradeStep: 'create or record a backup before you change a release, or set the annotation `approve-change`',
    edits: [],
  },
  'OpenStack 2026.2 uses the image keystone-api': {
    upgradeStep: 'Build or mirror `keystone-api`',
    edits: [],
  },
  'a kubeconfig takes precedence over the ServiceAccount of a Pod': {
    upgradeStep: 'To keep using the ServiceAccount in such a Pod, remove the file and the flag',
    edits: [],
  },
  'Pods mount their programs from annotations': {
    upgradeStep: 'allow `downwardAPI` volumes and 128 KiB of annotations',
    edits: [],
  },
  'version 0.3.0 cannot read the results of later Jobs': {
    upgradeStep: 'do not roll the operator back after you have created or restored a cloud',
    edits: [],
  },
  'a state of an exported machine has substates': {
    upgradeStep: "Test it with `snapshot.matches({ Provisioning: 'Ready' })`",
    edits: [],
  },
};
