import * as z from 'zod';
import { checkCABundle } from '../../../kube/pem.ts';
import {
  celValidations,
  dnsNameField,
  normalizeDnsName,
  objectNameField,
  patternStringField,
  secretNameField,
} from '../../resources/field-validation.ts';
import { certificateOptionsField } from './certificate-options.ts';

/** The TLS modes of an API, from least to most strict. */
export const tlsModes = ['Optional', 'Advertised', 'Preferred', 'Required'] as const;

export const issuerRefField = z
  .strictObject({
    name: objectNameField('an issuer').describe('Name of the cert-manager issuer.'),
    kind: patternStringField(
      63,
      /^[A-Z][A-Za-z0-9]*$/,
      'issuerRef.kind must start with an uppercase letter and contain only letters and digits, such as Issuer or ClusterIssuer',
    )
      .default('Issuer')
      .describe('Kind of the issuer, such as Issuer or ClusterIssuer. Defaults to Issuer.'),
    group: objectNameField('an API group')
      .default('cert-manager.io')
      .describe('API group of the issuer. Defaults to cert-manager.io.'),
  })
  .optional()
  .describe('Reference to the cert-manager issuer that issues and renews the API certificates.');

export const caSecretNameField = secretNameField()
  .optional()
  .describe(
    'Name of a Secret that contains your own CA. If issuerRef is omitted, the operator signs the API certificates with the `tls.crt` and `tls.key` in this Secret. If issuerRef is set, you need this Secret only if the issuer does not provide its CA certificate. In that case, put the CA certificate in the key `ca.crt`.',
  );

/** Any text without a BEGIN or END line. */
const comment = '([^-]|-{1,4}[^-]|-{5,}[^-BE])*';
const label = '(TRUSTED |X509 )?CERTIFICATE-----';

/** The API server rejects a private key, so that it reaches no status. Read the value with `kube/pem.ts`. */
export const pemBundleField = patternStringField(
  32_768,
  new RegExp(`^${comment}(-----BEGIN ${label}[A-Za-z0-9+/=\\s]+-----END ${label}${comment})+$`),
  'a CA bundle must contain complete PEM-encoded certificates, and no other block such as a private key',
)
  .superRefine((text, context) => {
    const { defect, omission } = checkCABundle(text);
    if (defect ?? omission) context.addIssue(`the CA bundle ${defect ?? omission}`);
  })
  .optional();

const addressMessage = 'the value must be an IP address or a DNS name, without a scheme or a port';

export const addressField = z
  .string()
  .max(253)
  .overwrite(normalizeDnsName)
  .meta(
    celValidations({
      rule: "isIP(self) || self.matches('(?i)^([a-z0-9]([-a-z0-9]*[a-z0-9])?[.])*[a-z]([-a-z0-9]*[a-z0-9])?[.]?$')",
      message: addressMessage,
    }),
  );

/** Schema of a service's `spec.tls`. */
export const apiTlsField = z
  .strictObject({
    issuerRef: issuerRefField,
    caSecretName: caSecretNameField,
    certificate: certificateOptionsField,
    caBundle: pemBundleField.describe(
      'PEM-encoded CA certificates that this service and its clients trust. So that clients can always connect, the API starts to serve a new certificate only if a CA in this bundle signed it. Defaults to the CA that signed the API certificate.',
    ),
    nextCABundle: pemBundleField.describe(
      'Additional PEM-encoded CA certificates that this service trusts. To rotate the CA, first add the new CA to this field on every service. After the Pods have restarted, move the new CA to tls.caBundle. The APIs can then serve certificates that the new CA signed.',
    ),
    hosts: z
      .array(dnsNameField(253, /^[A-Za-z0-9:]([-A-Za-z0-9.:]*[A-Za-z0-9:])?\.?$/, addressMessage))
      .max(24)
      .optional()
      .describe(
        "DNS names and IP addresses that the certificate contains in addition to the name of the API's Service.",
      ),
    passthrough: z
      .boolean()
      .optional()
      .describe(
        'Whether clients of spec.publicEndpoint see the certificate of the API, because no proxy terminates TLS. A generated clouds.yaml then refers to its CA. Defaults to false.',
      ),
    mode: z
      .enum(tlsModes)
      .default('Required')
      .describe(
        'How strictly the API enforces TLS. In Optional mode, the API serves HTTP and HTTPS, and other services connect over HTTP. Advertised mode also lists the HTTPS endpoint in the Keystone catalog. In Preferred mode, the API serves both, and other services connect over HTTPS. In Required mode, the API serves only HTTPS. Defaults to Required.',
      ),
  })
  .meta(
    celValidations({
      rule: 'has(self.issuerRef) || has(self.caSecretName)',
      message: 'tls must specify a certificate issuer. Set issuerRef or caSecretName',
    }),
  )
  .optional()
  .describe('TLS configuration of the API. If omitted, the API serves plain HTTP.');

/** The TLS part of the spec of a custom resource that serves an API. */
export interface TlsSpec {
  readonly tls?: z.output<typeof apiTlsField>;
}

/** The fields of `spec.tls` for clients outside the cluster. */
export type PublicTlsSpec = Pick<NonNullable<TlsSpec['tls']>, 'hosts' | 'passthrough'>;
