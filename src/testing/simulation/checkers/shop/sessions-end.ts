import { REPEATED_TOKENS_MAX } from '../../../../core/machine/features/shop/shop-limits.ts';
import { claimAt, EXACT_REPLAYS_VERSION, type ShopRead, type ShopRule, type ShopStep } from './shop-step.ts';

/**
 * Rule: a session's token is valid until the session expires or is closed, or its user changes the password or is deleted. A
 * session starts only with the current password, and a password reset token works once, and only until its user's
 * password, email address or role changes.
 */
export class SessionsEnd implements ShopRule {
  /** User of each active session. */
  readonly #live = new Map<number, number>();
  /** Ids of the sessions for which the shop currently stores a token. */
  readonly #stored = new Set<number>();
  /** Wall-clock time in ms until which each session's start or last renewal has made it valid. */
  readonly #expiries = new Map<number, number>();
  /** Session of each token. */
  readonly #tokens = new Map<string, number>();
  /** Log index at which each user's password was set. */
  readonly #passwords = new Map<number, number>();
  /** The tokens of the latest password reset, by user. */
  readonly #resets = new Map<number, readonly string[]>();
  /** The role and email address of each user. */
  readonly #accounts = new Map<number, string>();

  check(step: ShopStep): void {
    const { applied, first, tokens } = step;
    for (const { before } of tokens) if (before !== undefined) this.#stored.delete(before[1]);
    for (const { after } of tokens) if (after !== undefined) this.#stored.add(after[1]);
    if (applied !== undefined && applied.result.kind !== 'refused') {
      if (first === undefined) this.#apply(step, applied);
      else this.#repeat(applied);
    }
    for (const id of this.#stored)
      claimAt(this.#live.has(id), step, () => `session ${id} has ended, but is still found`);
    for (const id of this.#live.keys())
      claimAt(this.#stored.has(id), step, () => `session ${id} is not found any more`);
  }

  /** Checks the result of a session lookup by token. */
  read({ index, query, result, wallMs = 0 }: ShopRead): void {
    if (query.kind !== 'read-session' || result.kind !== 'session') return;
    const known = this.#tokens.get(String(query.tokenHash)) ?? 0;
    const expected = this.#live.has(known) && wallMs < (this.#expiries.get(known) ?? 0) ? known : undefined;
    const found = result.session?.sessionId;
    claimAt(found === expected, { index }, () => `a read found session ${found}, by the books ${expected}`);
  }

  #apply(step: ShopStep, { command, result }: NonNullable<ShopStep['applied']>): void {
    const passwordIndex = step.index;
    if (result.kind === 'session') this.#expiries.set(result.session.sessionId, result.session.expiresWallMs);
    if (result.kind === 'user') {
      const { userId, role, email } = result.user;
      const account = `${role} ${email}`;
      const setsPassword = command.kind === 'update-user' && command.passwordHash !== undefined;
      const isChanged = setsPassword || account !== this.#accounts.get(userId);
      if (isChanged) this.#resets.delete(userId);
      this.#accounts.set(userId, account);
    }
    switch (command.kind) {
      case 'register-user':
        if (result.kind === 'user') this.#passwords.set(result.user.userId, passwordIndex);
        return;
      case 'start-session': {
        const { userId, tokenHash } = command;
        const isPresent = this.#passwords.get(userId) === command.passwordIndex;
        claimAt(isPresent, step, () => `user ${userId} logged in with an old password`);
        this.#live.delete(this.#tokens.get(String(tokenHash)) ?? 0);
        this.#live.set(step.index, userId);
        this.#tokens.set(String(tokenHash), step.index);
        return;
      }
      case 'end-session':
        if (this.#live.get(command.sessionId) === command.userId) this.#live.delete(command.sessionId);
        return;
      case 'end-sessions':
        this.#end(command.userId, command.keepSessionId);
        return;
      case 'issue-reset':
        for (const [userId, tokens] of this.#resets)
          if (tokens.includes(String(command.tokenHash))) this.#resets.delete(userId);
        this.#resets.set(command.userId, [String(command.tokenHash)]);
        return;
      case 'update-user':
        if (command.passwordHash === undefined) return;
        this.#passwords.set(command.userId, passwordIndex);
        this.#end(command.userId, command.keepSessionId);
        return;
      case 'reset-password': {
        const { userId } = result.kind === 'user' ? result.user : { userId: 0 };
        const isIssued = this.#resets.get(userId)?.includes(String(command.tokenHash)) === true;
        claimAt(isIssued, step, () => `user ${userId} got a new password with an old token`);
        this.#resets.delete(userId);
        this.#passwords.set(userId, passwordIndex);
        this.#end(userId);
        return;
      }
      case 'delete-user':
        this.#resets.delete(command.userId);
        this.#end(command.userId);
        return;
      default:
    }
  }

  /** Handles a repeated login or password reset, whose new token joins the latest earlier ones. */
  #repeat({ command, result, clusterVersion }: NonNullable<ShopStep['applied']>): void {
    if (command.kind !== 'start-session' && command.kind !== 'issue-reset') return;
    const token = String(command.tokenHash);
    const isExact = clusterVersion >= EXACT_REPLAYS_VERSION;
    const withToken = (tokens: readonly string[]): readonly string[] =>
      [...new Set([...tokens, token])].slice(isExact ? -REPEATED_TOKENS_MAX : -1);
    if (result.kind === 'reset-issued' && isExact)
      this.#resets.set(result.userId, withToken(this.#resets.get(result.userId) ?? []));
    if (result.kind !== 'session') return;
    const { sessionId } = result.session;
    const earlier = [...this.#tokens].filter(([, id]) => id === sessionId).map(([each]) => each);
    for (const each of [...earlier, token]) this.#tokens.delete(each);
    for (const each of withToken(earlier)) this.#tokens.set(each, sessionId);
  }

  #end(userId: number, retainedId?: number): void {
    for (const [id, owner] of this.#live) if (owner === userId && id !== retainedId) this.#live.delete(id);
  }
}
