import type { ShopSession } from '../../../core/machine/features/shop/shop-types.ts';
import type { GatewayCaller } from '../../../service/caller.ts';

/** A caller authenticated by a token or an API key. */
export interface AuthenticatedCaller {
  readonly identity: GatewayCaller;
  /** OAuth scopes granted to an access token. Undefined for shop users and API keys, to which scopes do not apply. */
  readonly scopes?: readonly string[];
  /** The credential, if its revocation ends open streams. */
  readonly credential?: RevocableCredential;
}

export type RevocableCredential = { readonly kind: 'key'; readonly digest: Buffer } | SessionCredential;

export interface SessionCredential extends Pick<ShopSession, 'sessionId' | 'expiresWallMs'> {
  readonly kind: 'session';
  readonly token: string;
  /** When the last lookup began, on the clock of `performance.now()`. */
  checkedMs: number;
}
