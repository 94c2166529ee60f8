import { StoreError } from '../../../../../src/lib/base/errors.ts';
import type { Application } from '../application.ts';
import { findDifference, type Problem } from '../checker.ts';
import type { Action } from '../plan.ts';
import { type Change, SHARED, sharedKeysAt, toChange } from '../store-state.ts';
import { RECOVERY_MS } from '../time-bounds.ts';
import { put } from './keys.ts';

/** Watches the shared keys, and compares the events with the history. */
export async function watch(app: Application, action: Action<'watch'>): Promise<void> {
  const { context, checker } = app;
  const { start } = action;
  const id = context.nextId();
  const property = start === 'next change' ? 'watches from now' : 'watches from a revision';
  const fromRevision = start === 'revision' ? context.acknowledgedRevision() + 1 : undefined;
  const seen: Change[] = [];
  let hasFailed = false;
  if (start === 'next change') checkStart(app, id, seen);
  app.eventually(property, RECOVERY_MS, ({ history }) => {
    if (hasFailed) return false;
    if (start === 'state')
      return findDifference(`the state of watch #${id}`, sharedKeysAt(seen), sharedKeysAt(history));
    return findDifference(`the last event of watch #${id}`, seen.at(-1), sharedFrom(history, 0).at(-1));
  });
  checker.atEnd(({ history }) => {
    const problem =
      start === 'state' ? findGapAfterState(id, seen, history) : findGap(id, seen, history, fromRevision);
    checker.check(property, problem, seen.length);
  });
  const events =
    start === 'state'
      ? app.client.watch({ prefix: SHARED, withState: true })
      : app.client.watch({ prefix: SHARED, ...(fromRevision !== undefined && { fromRevision }) });
  if (action.thenPuts) void put(app, { ...action, key: id });
  try {
    for await (const event of events) {
      seen.push(toChange(event));
      await app.work(action.readerDelayMs);
    }
  } catch (error) {
    hasFailed = true;
    rethrowUnlessCompacted(app, error);
  }
}

/** Watches a quiet key and reads it. Another client writes it right after the read, which must wake the watch. */
export async function watchThenRead(app: Application, action: Action<'watch-then-read'>): Promise<void> {
  const { operator } = app.context;
  const key = `quiet/${app.context.nextId()}`;
  let isWoken = false;
  void app.client
    .watch({ key })
    .next()
    .catch((error: unknown) => rethrowUnlessCompacted(app, error))
    .then(() => (isWoken = true));
  const { outcome } = await app.call('get', action, (options) =>
    app.client.kv.get(key, { ...options, ...action.options }),
  );
  if (outcome !== 'applied') return;
  operator.process.run(() => operator.put(key));
  app.eventually('watches from now', RECOVERY_MS, () => !isWoken && `the watch of ${key} has missed its put`);
}

export async function mirror(app: Application): Promise<void> {
  const { checker } = app;
  const map = app.client.mirror(SHARED, { decode: (entry) => entry.text() });
  let lastRevision = 0;
  map.onChange(() => {
    const [{ revision }, shown] = [map, Object.fromEntries(map)];
    checker.check('mirrors', revision < lastRevision && `revision ${revision} follows ${lastRevision}`, 0);
    lastRevision = revision;
    checker.atEnd(({ history }) =>
      checker.check(
        'mirrors',
        findDifference(`revision ${revision}`, shown, sharedKeysAt(history, revision)),
      ),
    );
  });
  app.eventually('mirrors', RECOVERY_MS, ({ history }) =>
    findDifference('a mirror', Object.fromEntries(map), sharedKeysAt(history)),
  );
  const error = await map.ended;
  checker.check('mirrors', !app.isClosed && `a mirror stopped: ${String(error)}`, 0);
}

/** A watch starts after the puts that were acknowledged before, and before its client's later ones. */
function checkStart(app: Application, id: number, seen: readonly Change[]): void {
  const { context, checker } = app;
  // A former leader may start a watch before it learns of its successor's writes.
  const acknowledged = context.cluster.hasFormerLeader ? 0 : context.acknowledgedRevision();
  checker.atEnd(() => {
    if (seen[0] === undefined) return;
    const first = seen[0].revision;
    const missed = [...app.puts].find(([call, revision]) => call > id && revision < first);
    const early =
      first <= acknowledged && `watch #${id} delivered revision ${first}, which was acknowledged before`;
    const late = missed !== undefined && `watch #${id} missed its client's later put #${missed[0]}`;
    checker.check('watches from now', early || late, 0);
  });
}

function findGap(
  id: number,
  seen: readonly Change[],
  history: readonly Change[],
  fromRevision = seen[0]?.revision,
): Problem {
  const due = sharedFrom(history, fromRevision ?? 0);
  return (
    seen.map((change, at) => findDifference(`event ${at} of watch #${id}`, change, due[at])).find(Boolean) ??
    false
  );
}

/** The events must be the keys of some revision, followed by the changes after it. */
function findGapAfterState(id: number, seen: readonly Change[], history: readonly Change[]): Problem {
  const startsAt = (revision: number): boolean => {
    const state = sharedKeysAt(history, revision);
    const keys = Object.keys(state).toSorted();
    const hasState = seen
      .slice(0, keys.length)
      .every(({ key, value }, at) => key === keys[at] && value === state[key]);
    return hasState && findGap(id, seen.slice(keys.length), history, revision + 1) === false;
  };
  const isRight = startsAt(0) || history.some(({ revision }) => startsAt(revision));
  return !isRight && `watch #${id} has a gap after its state: ${seen.map(({ revision }) => revision).join()}`;
}

function sharedFrom(history: readonly Change[], fromRevision: number): readonly Change[] {
  return history.filter(({ key, revision }) => key.startsWith(SHARED) && revision >= fromRevision);
}

function rethrowUnlessCompacted({ context }: Application, error: unknown): void {
  const isCompacted = error instanceof StoreError && error.code === 'REVISION_COMPACTED';
  if (!isCompacted || context.operator.compactedRevision === 0) throw error;
}
