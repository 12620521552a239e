import { ApiError, type ApiErrorReason } from '../../../kube/errors.ts';
import type { JsonObject } from '../json.ts';
import { StatusError } from '../status-errors.ts';

const STATUS_REASONS: Readonly<Partial<Record<ApiErrorReason, string>>> = {
  ServerError: 'InternalError',
  Unsupported: 'UnsupportedMediaType',
};

/** Converts an error to an HTTP status code and a metav1.Status body. Unknown errors become a 500. */
export function errorToStatusResponse(error: unknown): { readonly code: number; readonly body: JsonObject } {
  const message = `Internal error occurred: ${error instanceof Error ? error.message : String(error)}`;
  const apiError = error instanceof ApiError ? error : new StatusError('ServerError', message, 500);
  const code = apiError.code === 0 ? 500 : apiError.code;
  const { details, statusReason } = apiError instanceof StatusError ? apiError : {};
  const reason = statusReason ?? STATUS_REASONS[apiError.reason] ?? apiError.reason;
  return {
    code,
    body: {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message: apiError.message,
      ...(reason === '' ? {} : { reason }),
      ...(details === undefined ? {} : { details: { ...details } }),
      code,
    },
  };
}
