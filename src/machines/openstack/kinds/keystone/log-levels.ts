import { libraryLogLevels } from '../../config/logging.ts';
import type { IniSections } from '../../config/secret-encodings.ts';

const logLevels = [
  // Keystone warns about a world-readable key repository for every token. Kubernetes does not allow setting the mode of
  // a Secret volume's directory. Only Keystone's group can read the keys in it.
  'keystone.common.fernet_utils=ERROR',
  libraryLogLevels,
].join(',');

/** Adds `default_log_levels` to sections of `keystone.conf`. */
export function withLogLevels(sections: IniSections): IniSections {
  return { ...sections, DEFAULT: { ...sections['DEFAULT'], default_log_levels: logLevels } };
}
