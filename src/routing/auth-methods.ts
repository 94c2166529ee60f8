/** Authentication methods other than issuers. */
export const BUILT_IN_AUTH_METHODS: readonly string[] = ['session', 'key', 'certificate', 'none'];

/** Whether one of the methods accepts an issuer's tokens, the only credentials that have scopes. */
export function hasIssuer(methods: readonly string[]): boolean {
  return methods.some((method) => !BUILT_IN_AUTH_METHODS.includes(method));
}
