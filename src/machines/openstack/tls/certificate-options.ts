import * as z from 'zod';
import { apiCertificateKeyTypes } from '../../engine/certificates.ts';
import {
  celValidations,
  patternStringField,
  isDurationExpression,
  durationField,
} from '../../resources/field-validation.ts';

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
    duration: durationField(
      { min: '1h', max: '87600h', step: '1h' },
      'Lifetime of the certificate. A certificate never outlives its CA, and an issuer can shorten the lifetime. Defaults to 2160h (90 days).',
    ).optional(),
    renewBefore: durationField(
      { min: '1h', max: '87599h', step: '1h' },
      'Time before expiry at which the certificate is renewed. It must be shorter than the lifetime, and defaults to one third of it.',
    ).optional(),
    keyType: z
      .enum(apiCertificateKeyTypes)
      .optional()
      .describe(
        "Algorithm and size of the certificate's private key. Defaults to ECDSA-P256, or to the cert-manager default if tls.issuerRef is set.",
      ),
  })
  .meta(
    celValidations({
      // A malformed duration passes this rule, because the field's own rule reports it.
      rule:
        `!has(self.renewBefore) || !${isDurationExpression('self.renewBefore')} || ` +
        `(has(self.duration) && (!${isDurationExpression('self.duration')} || duration(self.renewBefore) < duration(self.duration))) || ` +
        "(!has(self.duration) && duration(self.renewBefore) < duration('2160h'))",
      message: 'renewBefore must be less than duration, which defaults to 2160h',
    }),
  )
  .optional()
  .describe(
    'Subject, lifetime and key type of the API certificates. Changing these settings reissues the certificates.',
  );
