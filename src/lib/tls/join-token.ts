import { hash, randomBytes, type X509Certificate } from 'node:crypto';
import { StoreError } from '../base/errors.ts';

/** A join token, which lets one new node join the cluster. */
export interface JoinToken {
  /** The whole token, as the node presents it to the cluster. */
  readonly text: string;
  /** SHA-256 hash of the CA's certificate. The new node uses the hash to authenticate the cluster. */
  readonly authority: Buffer;
}

const TOKEN_PREFIX = 'kvj_';
const HASH_BYTES = 32;
const SECRET_BYTES = 32;
const TOKEN = /^kvj_[\w-]*$/;

/** How a node joins a cluster that has authentication but no TLS, and therefore no join tokens. */
export const NO_TLS_ADVICE =
  "If the cluster has no TLS, omit --token-file, and set KVORUM_TOKEN_FILE to an administrator's token file.";

/** Creates a join token for the cluster whose certificates this CA signs. */
export function createJoinToken(authority: X509Certificate): string {
  return `${TOKEN_PREFIX}${Buffer.concat([hashOf(authority), randomBytes(SECRET_BYTES)]).toString('base64url')}`;
}

/**
 * Parses a join token. `name` identifies its source in error messages.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function readJoinToken(text: string, name: string): JoinToken {
  const token = text.trim();
  const bytes = Buffer.from(token.slice(TOKEN_PREFIX.length), 'base64url');
  if (TOKEN.test(token) && bytes.length === HASH_BYTES + SECRET_BYTES)
    return { text: token, authority: bytes.subarray(0, HASH_BYTES) };
  if (token.indexOf(TOKEN_PREFIX) > 0)
    throw new StoreError('CONFIG_INVALID', `${name} contains more than a join token`, {
      advice: `Keep only the token itself, which starts with ${TOKEN_PREFIX}.`,
    });
  const advice = '`npx kvorum member invite` prints a new one. Copy all of it.';
  if (token.startsWith(TOKEN_PREFIX))
    throw new StoreError('CONFIG_INVALID', `${name} contains a truncated or modified token`, { advice });
  throw new StoreError('CONFIG_INVALID', `${name} contains no join token`, {
    advice: `${advice} ${NO_TLS_ADVICE}`,
  });
}

/** Whether the token was created for this CA. */
export function isAuthorityOf({ authority }: JoinToken, certificate: X509Certificate): boolean {
  return hashOf(certificate).equals(authority);
}

function hashOf({ raw }: X509Certificate): Buffer {
  return hash('sha256', raw, 'buffer');
}
