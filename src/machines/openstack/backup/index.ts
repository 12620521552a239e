import type { KindDefinition } from '../../engine/kind.ts';
import { defineBackup } from './backup.ts';
import type { DataKinds } from './cloud.ts';
import { defineRestore } from './restore.ts';
import { defineBackupSchedule } from './schedule.ts';

/** Defines OpenStackBackup, OpenStackBackupSchedule and OpenStackRestore for a control plane with these services. */
export function defineBackupKinds({ mariadb, services }: DataKinds): KindDefinition[] {
  const kinds = { mariadb, services: services.filter(({ plan }) => 'database' in (plan.dependencies ?? {})) };
  const backup = defineBackup(kinds);
  return [backup, defineBackupSchedule(kinds, backup), defineRestore(kinds, backup)];
}
