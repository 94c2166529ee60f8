import { createHmac, timingSafeEqual } from 'node:crypto';
import { encodeClaims, LOGIN_TOKEN, type LoginClaims, readClaims } from '../../lib/passwords/login-claims.ts';

/** Prefix of the token that a node stores in its directory, for operators who can read its disk. */
export const OPERATOR_TOKEN = 'kvo_';
/** Name of the file with the operator token. */
export const OPERATOR_FILE = 'operator-token';

export function loginToken(secret: Uint8Array, claims: LoginClaims): string {
  const payload = encodeClaims(claims);
  return `${LOGIN_TOKEN}${payload}.${signatureOf(secret, payload)}`;
}

/** Verifies and parses a login token; undefined if no node of this cluster has issued it. */
export function readLogin(secret: Uint8Array, token: string): LoginClaims | undefined {
  const [payload = '', signature = ''] = token.slice(LOGIN_TOKEN.length).split('.', 2);
  if (!isEqualInConstantTime(signature, signatureOf(secret, payload))) return undefined;
  return readClaims(token);
}

export function operatorToken(secret: Uint8Array): string {
  return `${OPERATOR_TOKEN}${signatureOf(secret, 'operator')}`;
}

/**
 * Prefix of the token that a node without a certificate uses to look up member addresses. The token only allows connecting.
 */
export const SEARCH_TOKEN = 'kvs_';
const SEARCH_MS = 600_000;

export function searchToken(secret: Uint8Array, nowWallMs: number): string {
  const ends = String(nowWallMs + SEARCH_MS);
  return `${SEARCH_TOKEN}${ends}.${signatureOf(secret, `search ${ends}`)}`;
}

export function isValidSearchToken(secret: Uint8Array, token: string, nowWallMs: number): boolean {
  const [ends = '', signature = ''] = token.slice(SEARCH_TOKEN.length).split('.', 2);
  return isEqualInConstantTime(signature, signatureOf(secret, `search ${ends}`)) && nowWallMs < Number(ends);
}

/** Compares two strings in constant time: the duration depends only on their lengths. */
export function isEqualInConstantTime(one: string, other: string): boolean {
  const left = Buffer.from(one);
  const right = Buffer.from(other);
  return left.length === right.length && timingSafeEqual(left, right);
}

function signatureOf(secret: Uint8Array, text: string): string {
  return createHmac('sha256', secret).update(text).digest('base64url');
}
