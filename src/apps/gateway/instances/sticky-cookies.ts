import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import type { SharedKey } from '../../../client/auth/signing-keys.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import type { KeyRotator } from '../guards/key-rotator.ts';

const ALGORITHM = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Where browsers may send a cookie. */
export interface CookieScope {
  /** Whether browsers send the cookie only over HTTPS. */
  readonly isSecure?: boolean;
  /** Whether browsers also send the cookie with cross-site requests. This requires HTTPS. */
  readonly isForOtherSites?: boolean;
}

/** Sticky session cookies, which route a client back to the instance that served it before. */
export type StickyCookies = Pick<SealedStickyCookies, 'read' | 'write'>;

/** Encrypted sticky session cookies. Only gateways can read or create them, so callers cannot see or choose instances. */
export class SealedStickyCookies {
  readonly #keys: KeyRotator;

  constructor(keys: KeyRotator) {
    this.#keys = keys;
  }

  /** Returns the `Set-Cookie` value that pins a client to an instance. */
  write(service: string, instanceId: string, scope: CookieScope = {}): string {
    const key = this.#keys.current;
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(ALGORITHM, secretOf(key), nonce).setAAD(Buffer.from(service));
    const text = Buffer.concat([
      nonce,
      cipher.update(instanceId, 'utf8'),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
    const value = `${key.id}.${text.toString('base64url')}`;
    const { isSecure = false, isForOtherSites = false } = scope;
    // Browsers reject `SameSite=None` without `Secure`.
    const site = isSecure && isForOtherSites ? 'None' : 'Lax';
    return `${nameOf(service)}=${value}; Path=/; HttpOnly; SameSite=${site}${isSecure ? '; Secure' : ''}`;
  }

  /**
   * Reads the instance id from a cookie.
   *
   * @param service - name of a service, or several names joined by commas
   * @param cookies - `Cookie` header of a request
   * @returns undefined if there is no cookie for the service, or if no gateway created it
   */
  read(service: string, cookies: string): string | undefined {
    const start = `${nameOf(service)}=`;
    const cookie = cookies.split(/; */).find((each) => each.startsWith(start));
    const [, id = '', value = ''] = /^([\w-]+)\.([\w-]+)$/.exec(cookie?.slice(start.length) ?? '') ?? [];
    const key = this.#keys.find(id);
    const text = Buffer.from(value, 'base64url');
    if (key === undefined || text.length < NONCE_BYTES + TAG_BYTES) return undefined;
    return tryOr(() => decrypted(text, secretOf(key), service), undefined);
  }
}

/** Returns the cookie's name. The service name is encoded, because it may not be a valid cookie name. */
function nameOf(service: string): string {
  return `kvorum-${Buffer.from(service).toString('base64url')}`;
}

function decrypted(text: Buffer, secret: Uint8Array, service: string): string {
  const cipher = createDecipheriv(ALGORITHM, secret, text.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  });
  cipher.setAAD(Buffer.from(service)).setAuthTag(text.subarray(-TAG_BYTES));
  const id = cipher.update(text.subarray(NONCE_BYTES, -TAG_BYTES), undefined, 'utf8');
  return id + cipher.final('utf8');
}

/** Derives a separate secret for cookies, because a key should serve only one purpose. */
function secretOf({ secret }: SharedKey): Uint8Array {
  return createHmac('sha256', secret).update('sticky-cookie').digest();
}
