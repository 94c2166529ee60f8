import { once } from 'node:events';
import type { LockScope } from '../../../../../src/client/lock/run-with-lock.ts';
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
  if (method === 'run' || method === 'lead') return runLocked(app, action);
  // `tryLock` waits for the cluster only as long as the client's default timeout.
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

/** Works under `run` or `lead`. Two such functions overlap only if the signal of one is aborted. */
async function runLocked(
  app: Application,
  { method, ttlMs, holdMs, ...deadline }: Action<'lock'>,
): Promise<void> {
  const { client, checker } = app;
  let isRunning = false;
  const work = async (scope: LockScope): Promise<void> => {
    checker.check('locks', isRunning && `${method} began its work twice`);
    isRunning = true;
    addHolder(app, scope);
    // It stays a holder after its end, so its signal must be aborted before the next one begins.
    await Promise.race([app.work(holdMs), once(scope.signal, 'abort')]);
    void writeFenced(app, scope);
    isRunning = false;
  };
  // The timeout limits only the wait for the lock, so the call's duration is not checked.
  const rules = {
    mayFailWith: ['TIMEOUT', 'ABORTED', ...(method === 'run' ? (['LOCK_GONE'] as const) : [])] as const,
    recoveryMs: LOCK_RECOVERY_MS,
  };
  await app.call(method, rules, () => {
    const options = { ttlMs, program: 'app', ...app.optionsFor(deadline) };
    return method === 'run'
      ? client.locks.mutex(LOCK).run(work, options)
      : client.locks.election(LOCK).lead('', work, options);
  });
  checker.check('locks', isRunning && `${method} ended before its work`);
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

function addHolder({ context, checker, process }: Application, { token, signal }: LockScope): void {
  const other = [...context.lockHolders].find(([, claim]) => isActive(claim));
  checker.check('locks', signal.aborted && `token ${token} was lost when it was handed out`);
  checker.check('locks', other !== undefined && `the tokens ${other[0]} and ${token} both hold the lock`);
  checker.check('locks', token <= context.lastLockToken && `token ${token} follows ${context.lastLockToken}`);
  context.lastLockToken = token;
  context.lockHolders.set(token, { signal, process });
}

async function writeFenced(app: Application, { token, fence }: LockScope): Promise<void> {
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
