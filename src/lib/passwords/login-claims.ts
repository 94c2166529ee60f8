/** The readable part of a login token, which is `kvl_CLAIMS.SIGNATURE`. Only nodes can verify the signature. */

/** Prefix of a login token. Every node can verify the token, since all nodes share the secret. */
export const LOGIN_TOKEN = 'kvl_';

/** The claims in a login token. */
export interface LoginClaims {
  readonly user: string;
  /** Wall-clock time at which the login expires, in ms since the Unix epoch. */
  readonly endsWallMs: number;
  /** The `since` field of the user's record at login. When that field changes, all earlier logins become invalid. */
  readonly since: number;
  /** TTL in ms of the token that a renewal returns; undefined unless the login is renewable, as those of etcd clients are. */
  readonly renewalMs?: number | undefined;
}

export function encodeClaims({ user, endsWallMs, since, renewalMs }: LoginClaims): string {
  const claims = [user, endsWallMs, since, ...(renewalMs === undefined ? [] : [renewalMs])];
  return Buffer.from(JSON.stringify(claims)).toString('base64url');
}

/** Returns what a token claims, without verifying it; undefined if it is no login token. */
export function readClaims(token: string): LoginClaims | undefined {
  if (!token.startsWith(LOGIN_TOKEN)) return undefined;
  const [payload = ''] = token.slice(LOGIN_TOKEN.length).split('.', 1);
  try {
    const claims = JSON.parse(Buffer.from(payload, 'base64url').toString()) as [
      string,
      number,
      number,
      number?,
    ];
    const [user, endsWallMs, since, renewalMs] = claims;
    // Without `since`, the claims would match any user that has no record, such as the operator.
    return [endsWallMs, since, renewalMs ?? 0].every(Number.isFinite)
      ? { user, endsWallMs, since, renewalMs }
      : undefined;
  } catch {
    return undefined;
  }
}
