import * as z from 'zod';
import { apiCertificateKeyTypes } from '../engine/certificates.ts';
import { celValidations, patternStringField } from '../resources/field-validation.ts';

/** The longest certificate lifetime that the spec accepts: ten years. */
const maxCertificateHours = 87_600;

const subjectValues = (label: string, value: z.ZodString = z.string().min(1).max(64)) =>
  z.array(value).min(1).max(4).optional().describe(`${label} in the certificate subject.`);

/** Schema of `spec.tls.certificate`. */
export const certificateOptionsField = z
  .strictObject({
    commonName: z
      .string()
      .min(1)
      .max(64)
      .optional()
      .describe(
        "Common name (CN) in the certificate subject. Defaults to the DNS name of the API's Service, or to the Service name if the DNS name exceeds 64 characters.",
      ),
    subject: z
      .strictObject({
        organizations: subjectValues('Organizations (O)'),
        organizationalUnits: subjectValues('Organizational units (OU)'),
        countries: subjectValues(
          'Countries (C)',
          patternStringField(
            2,
            /^[A-Z]{2}$/,
            'each entry of countries must be a two-letter uppercase country code, such as DE',
          ),
        ),
        provinces: subjectValues('States or provinces (ST)'),
        localities: subjectValues('Localities (L)'),
      })
      .optional()
      .describe('Attributes of the certificate subject other than the common name.'),
    durationHours: z
      .int()
      .min(1)
      .max(maxCertificateHours)
      .optional()
      .describe(
        'Lifetime of the certificate in hours. A certificate never outlives its CA, and an issuer can shorten the lifetime. Defaults to 2160 (90 days).',
      ),
    renewBeforeHours: z
      .int()
      .min(1)
      .max(maxCertificateHours - 1)
      .optional()
      .describe(
        'Number of hours before expiry at which the certificate is renewed. Must be less than durationHours. Defaults to one third of the lifetime.',
      ),
    keyType: z
      .enum(apiCertificateKeyTypes)
      .optional()
      .describe(
        "Algorithm and size of the certificate's private key. Defaults to ECDSA-P256, or to the cert-manager default if tls.issuerRef is set.",
      ),
  })
  .meta(
    celValidations({
      rule: '!has(self.renewBeforeHours) || (has(self.durationHours) && self.renewBeforeHours < self.durationHours) || (!has(self.durationHours) && self.renewBeforeHours < 2160)',
      message: 'renewBeforeHours must be less than durationHours, which defaults to 2160',
    }),
  )
  .optional()
  .describe(
    'Subject, lifetime and key type of the API certificates. Changing these settings reissues the certificates.',
  );
