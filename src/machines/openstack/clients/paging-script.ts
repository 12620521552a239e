import { asset } from '../../engine/asset.ts';

/** The Python module `paging`, for `withPythonModules`. It reads all pages of a list from an OpenStack API. */
export const pagingModule = { paging: asset(import.meta.url, '../../../pods/paging.py') };
