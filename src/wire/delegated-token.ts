/**
 * The token with which a server acts on behalf of a user whom it has authenticated: `kvd_USER.TOKEN`. `USER` is in
 * base64url. `TOKEN` is the server's own token, and is empty if the server has none.
 *
 * The user is part of the token instead of a separate header, because a header that is lost or ignored would leave
 * the request with the server's permissions.
 */

const DELEGATED = /^kvd_([\w-]+)\.(.*)$/;

export function delegatedToken(user: string, ownToken: string): string {
  return `kvd_${Buffer.from(user).toString('base64url')}.${ownToken}`;
}

/** Parses a token from `delegatedToken`; undefined for any other token. */
export function parseDelegatedToken(
  token: string,
): { readonly user: string; readonly ownToken: string } | undefined {
  const [, user, ownToken = ''] = DELEGATED.exec(token) ?? [];
  return user === undefined ? undefined : { user: Buffer.from(user, 'base64url').toString(), ownToken };
}
