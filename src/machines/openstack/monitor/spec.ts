import * as z from 'zod';
import { durationField } from '../../resources/field-validation.ts';

const nameField = (subject: string) => z.string().min(1).max(255).describe(`Name of a public ${subject}.`);

export const monitorField = z
  .strictObject({
    enabled: z.boolean().default(true).describe('Whether the monitor runs. Defaults to true.'),
    interval: durationField(
      { min: '10s', max: '10m' },
      'Time between two reads of each API. Writes run less often. Defaults to 1m.',
    ).optional(),
    instance: z
      .strictObject({
        image: nameField('image'),
        flavor: nameField('flavor'),
        interval: durationField({ min: '5m', max: '24h' }, 'Time between two instances. Defaults to 1h.').default('1h'),
      })
      .optional()
      .describe('If set, the monitor also boots and deletes an instance periodically. Requires spec.housekeeping.'),
  })
  .optional()
  .describe('Settings of the monitor, which uses each service as a project member and exports metrics of the cloud.');
