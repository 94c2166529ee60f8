import { type ErrorCode, StoreError } from '../../lib/base/errors.ts';

const REFUSALS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'DENIED',
  'CONFIG_INVALID',
  'NOT_ENCRYPTED',
  'CERTIFICATE_REFUSED',
]);

/**
 * Returns whether an error is an authentication or configuration failure between a node and this client. Only an
 * operator can fix that, so retrying does not help.
 */
export function isRefusal({ code }: StoreError): boolean {
  return REFUSALS.has(code);
}

/** Returns whether a token, a password, a permission or a certificate was refused. */
export function isDenied(error: unknown): boolean {
  return error instanceof StoreError && (error.code === 'DENIED' || error.code === 'CERTIFICATE_REFUSED');
}

/**
 * Like `isDenied`, but false if this client has refused a node's certificate. A server treats that case as an outage,
 * not as a denial.
 */
export function isDeniedByNode(error: unknown): boolean {
  return error instanceof StoreError && isDenied(error) && error.reason !== 'untrusted-node';
}

/** Returns the error, prefixed with the endpoint at which it occurred. */
export function atEndpoint(endpoint: string, error: StoreError): StoreError {
  const { code, message, outcome, advice } = error;
  return new StoreError(code, `${endpoint}: ${message}`, { outcome, advice, cause: error });
}
