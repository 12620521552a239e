import type { z } from 'zod';
import type { ExtraConfigEntry } from '../config/oslo-config.ts';
import type { commonServiceFields } from '../config/spec-fields.ts';
import type { ReplicasSpec } from './component-replicas.ts';
import type { HousekeepingSpec } from './housekeeping.ts';
import type { NotificationsSpec } from '../clients/notifications.ts';
import type { PolicySpec } from './policy.ts';

/** The parsed spec of a service whose own fields are `Fields`. */
export type ServiceSpec<Fields extends z.ZodRawShape> = BaseServiceSpec & {
  readonly [Name in keyof Fields]: z.output<Fields[Name]>;
};

export type BaseServiceSpec = Omit<z.output<z.ZodObject<typeof commonServiceFields>>, 'keystoneRef'> &
  PolicySpec &
  ReplicasSpec &
  NotificationsSpec &
  HousekeepingSpec & { readonly extraConfig: readonly ExtraConfigEntry[] };
