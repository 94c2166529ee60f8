import type { HeldLock } from '../../../../../src/client/lock/held-lock.ts';
import { type Application, OUTAGE_CODES } from '../application.ts';
import { isActive } from '../case-context.ts';
import { findDifference } from '../checker.ts';
import type { Action } from '../plan.ts';
import { LOCK, numbersOf } from '../store-state.ts';
import { LOCK_RECOVERY_MS, LOCK_SLACK_MS, RECOVERY_MS } from '../time-bounds.ts';

/** Acquires the lock, works, writes with its fencing token, and releases it. */
export async function holdLock(app: Application, action: Action<'lock'>): Promise<void> {
  const { client, context, checker } = app;
  const { method, ttlMs, holdMs } = action;
  checker.eventually(
    'locks',
    LOCK_RECOVERY_MS,
    ({ lockToken }) => lockToken !== undefined && `token ${lockToken} holds the lock`,
  );
  // `tryLock` waits for its lease only as long as the client's default timeout.
  const mayFailWith = method === 'tryLock' ? OUTAGE_CODES : [];
  const rules = { ...action, mayFailWith, slackMs: LOCK_SLACK_MS, recoveryMs: LOCK_RECOVERY_MS };
  const { result: held } = await app.call(method, rules, (options) =>
    client.locks.mutex(LOCK)[method]({ ttlMs, program: 'app', ...options }),
  );
  if (held === undefined) return;
  addHolder(app, held);
  await app.work(holdMs);
  void writeFenced(app, held);
  context.lockHolders.delete(held.token);
  await app.call('release', { recoveryMs: LOCK_RECOVERY_MS }, () => held.release());
}

/** Follows the lock's holder as the leader of an election. */
export async function observe(app: Application): Promise<void> {
  let token: number | undefined;
  app.eventually('locks', RECOVERY_MS, ({ lockToken }) =>
    findDifference('the observed token', token, lockToken),
  );
  try {
    for await (const leader of app.client.locks.election(LOCK).observe()) token = leader?.token;
  } catch (error) {
    if (!app.isClosed) throw error;
  }
}

function addHolder({ context, checker, process }: Application, { token, signal }: HeldLock): void {
  const other = [...context.lockHolders].find(([, claim]) => isActive(claim));
  checker.check('locks', signal.aborted && `token ${token} was lost when it was handed out`);
  checker.check('locks', other !== undefined && `the tokens ${other[0]} and ${token} both hold the lock`);
  checker.check('locks', token <= context.lastLockToken && `token ${token} follows ${context.lastLockToken}`);
  context.lastLockToken = token;
  context.lockHolders.set(token, { signal, process });
}

async function writeFenced(app: Application, { token, fence }: HeldLock): Promise<void> {
  const rules = { mayFailWith: ['LOCK_GONE'], recoveryMs: LOCK_RECOVERY_MS } as const;
  await app.call('fenced put', rules, (options) =>
    app.client.kv.put('fenced', String(token), { fence, ...options }),
  );
  app.checker.atEnd(({ history }) => {
    const tokens = numbersOf(history, 'fenced');
    const isStale = tokens.some((each, at) => each <= (tokens[at - 1] ?? 0));
    app.checker.check('locks', isStale && `the fenced writes have the tokens ${tokens.join()}`);
  });
}
