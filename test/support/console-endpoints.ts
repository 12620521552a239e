/** A value for `spec.endpoints` of a control plane that makes the noVNC proxy run. It needs no Ingress controller. */
export const endpointsWithConsoles = {
  public: {
    domains: ['example.org'],
    ingress: { backendTLS: false, waitForAddress: false, waitForCertificate: false },
    consoles: true,
  },
};
