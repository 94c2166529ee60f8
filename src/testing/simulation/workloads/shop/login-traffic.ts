import type { ShopQueryResult, ShopCommand } from '../../../../core/machine/features/shop/shop-types.ts';
import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { drawReadKind, type Submit } from '../workload.ts';
import type { ShopChannel } from './shop-channel.ts';

export const PASSWORD_HASH: PasswordHash = {
  algorithm: 'scrypt',
  cost: 1024,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

interface KnownSession {
  readonly userId: number;
  readonly sessionId: number;
  readonly token: number;
}

const TOKEN_BYTES = 32;
const RECENT_SESSIONS_MAX = 8;

/** Users who log in and out, and set new passwords. */
export class LoginTraffic {
  readonly #channel: ShopChannel;
  readonly #sessions: KnownSession[] = [];
  /** Password reset tokens. */
  readonly #resets: number[] = [];

  constructor(channel: ShopChannel) {
    this.#channel = channel;
  }

  next(random: Random, submit: Submit): void {
    const [session] = this.#sessions.length === 0 ? [] : [random.pick(this.#sessions)];
    const choice = session === undefined ? 1 : random.integer(1, 10);
    if (session === undefined || choice <= 3) this.#logIn(random, submit);
    else if (choice <= 6) this.#read(random, submit, session);
    else if (choice <= 8) this.#channel.send(random, submit, this.#logoutCommand(random, session));
    else this.#reset(random, submit);
  }

  /** Logs in: reads the log index at which the user's password was set, and starts a session with that index. */
  #logIn(random: Random, submit: Submit): void {
    const { userId, name } = random.pick(this.#channel.users);
    const body = { kind: 'login', name };
    submit({ kind: 'query', machine: 'shop', body, ...drawReadKind(random) }, (response) => {
      const { passwordIndex = 0 } = response.kind === 'ok' ? (response.result as Login) : {};
      const token = this.#channel.fresh();
      const command = { kind: 'start-session', userId, tokenHash: tokenHash(token), passwordIndex } as const;
      this.#channel.send(random, submit, command, (result) => {
        if (result.kind !== 'session') return;
        this.#sessions.push({ userId, sessionId: result.session.sessionId, token });
        if (this.#sessions.length > RECENT_SESSIONS_MAX) this.#sessions.shift();
      });
    });
  }

  #read(random: Random, submit: Submit, { token }: KnownSession): void {
    const body = { kind: 'read-session', tokenHash: tokenHash(token) };
    submit({ kind: 'query', machine: 'shop', body, ...drawReadKind(random) });
  }

  #logoutCommand(random: Random, { userId, sessionId, token }: KnownSession): ShopCommand {
    return random.pick<ShopCommand>([
      { kind: 'end-session', userId, sessionId },
      { kind: 'end-sessions', userId, keepSessionId: sessionId },
      { kind: 'end-sessions', userId },
      { kind: 'renew-session', tokenHash: tokenHash(token) },
      { kind: 'update-user', userId, passwordHash: PASSWORD_HASH, keepSessionId: sessionId },
      { kind: 'update-user', userId, passwordHash: PASSWORD_HASH },
    ]);
  }

  /** Issues a password reset token, or uses one of the latest tokens. */
  #reset(random: Random, submit: Submit): void {
    if (this.#resets.length > 0 && random.chance(0.6)) {
      const token = random.pick(this.#resets.slice(-2));
      const command = { kind: 'reset-password', tokenHash: tokenHash(token) } as const;
      this.#channel.send(random, submit, { ...command, passwordHash: PASSWORD_HASH });
      return;
    }
    const token = this.#channel.fresh();
    this.#resets.push(token);
    const { userId } = random.pick(this.#channel.users);
    this.#channel.send(random, submit, { kind: 'issue-reset', userId, tokenHash: tokenHash(token) });
  }
}

type Login = Partial<Extract<ShopQueryResult, { readonly kind: 'login' }>>;

function tokenHash(token: number): Uint8Array {
  const hash = new Uint8Array(TOKEN_BYTES);
  new DataView(hash.buffer).setUint32(0, token);
  return hash;
}
