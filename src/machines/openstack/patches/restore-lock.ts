import { asset } from '../../engine/asset.ts';

/** The Python module that recognizes the lock that a restore sets on an instance. Pass it to `withPythonModules`. */
export const restoreLockModule = { restore_lock: asset(import.meta.url, '../../../pods/restore_lock.py') };

/** The Python module that names the lock that a restore sets on a volume. Pass it to `withPythonModules`. */
export const volumeLockModule = { volume_lock: asset(import.meta.url, '../../../pods/volume_lock.py') };
