import { op } from '../../../../../src/client/client.ts';
import { idle } from '../../../../support/virtual/virtual-process.ts';
import type { Application } from '../application.ts';
import { findDifference } from '../checker.ts';
import type { Action, Deadline } from '../plan.ts';
import { type Change, numbersOf, SHARED, sharedKeysAt, type StoreState } from '../store-state.ts';

type KeyAction = Deadline & { readonly key: number };

export const KEYS = 4;

export async function put(app: Application, action: KeyAction): Promise<void> {
  const call = await app.call('put', action, (options, id) =>
    app.client.kv.put(keyOf(action.key), `#${id}`, options),
  );
  app.expectEffects(call, (store) => changesBy(call.id, store).length);
  if (call.result === undefined) return;
  const { revision } = call.result;
  app.puts.set(call.id, revision);
  app.context.puts.push({ revision, acknowledgedMs: performance.now() });
  app.checker.atEnd((store) => {
    const stored = changesBy(call.id, store)[0]?.revision;
    app.checker.check('outcomes', findDifference(`the revision of ${call.label}`, revision, stored), 0);
  });
}

export async function deleteKey(app: Application, action: KeyAction): Promise<void> {
  await app.call('delete', action, (options) => app.client.kv.delete(keyOf(action.key), options));
}

/** Writes two keys in one revision. */
export async function txn(app: Application, action: KeyAction): Promise<void> {
  const call = await app.call('txn', action, (options, id) => {
    const writes = [op.put(keyOf(action.key), `#${id}`), op.put(keyOf(action.key + 1), `with #${id}`)];
    return app.client
      .txn()
      .do(...writes)
      .commit(options);
  });
  app.expectEffects(call, (store) => changesBy(call.id, store).length);
}

/** Reads and increments a serial number, which must lose no update. */
export async function transact(app: Application, action: KeyAction): Promise<void> {
  const call = await app.call('transact', action, (options, id) =>
    app.client.transact(async (tx) => {
      const serial = Number((await tx.get('serial'))?.text() ?? 0);
      tx.put('serial', String(serial + 1));
      tx.put(keyOf(action.key), `#${id}`);
    }, options),
  );
  app.expectEffects(call, (store) => changesBy(call.id, store).length);
  app.checker.atEnd(({ history }) => {
    const serials = numbersOf(history, 'serial');
    const isLost = serials.some((serial, at) => serial !== at + 1);
    app.checker.check('exactly once', isLost && `the serial numbers are ${serials.join()}`, 0);
  });
}

/** Adds the call's id to a counter. */
export async function increment(app: Application, deadline: Deadline): Promise<void> {
  const call = await app.call('increment', deadline, (options, id) =>
    app.client.locks.counter('sum').add(id, options),
  );
  app.expectEffects(call, ({ history }) => {
    const sums = numbersOf(history, 'sum');
    return sums.filter((sum, at) => sum - (sums[at - 1] ?? 0) === call.id).length;
  });
}

export async function read(app: Application, action: Omit<Action<'read'>, 'kind'>): Promise<void> {
  const key = keyOf(action.key);
  const acknowledged = app.context.acknowledgedRevision(action.options.maxStaleMs);
  app.readOptions.set(JSON.stringify(action.options), action.options);
  const { result, label } = await app.call('read', action, (options) =>
    app.client.kv.read(key, { ...options, ...action.options }),
  );
  if (result === undefined) return;
  const { revision, entry } = result;
  app.checker.check(
    'reads',
    revision < acknowledged && `${label} read revision ${revision} after ${acknowledged}`,
  );
  app.checker.atEnd(({ history }) =>
    app.checker.check('reads', findDifference(label, entry?.text(), sharedKeysAt(history, revision)[key]), 0),
  );
}

/** Starts many calls without waiting for any. Consecutive puts form batches. */
export async function burst(app: Application, action: Action<'burst'>): Promise<void> {
  const mix = [put, put, put, increment, read, txn, deleteKey];
  for (let at = 0; at < action.calls && app.isWorking; at++) {
    void mix[at % mix.length]!(app, { ...action, key: at, options: {} });
    if (action.gapMs > 0) await idle(action.gapMs);
  }
}

/** Starts many puts, and aborts them in one turn. Those that have not been sent by then must never be. */
export async function abort(app: Application, { calls, afterMs, signals }: Action<'abort'>): Promise<void> {
  const shared = new AbortController();
  if (signals === 'one, shared with a watch') app.client.watch({ key: 'aborted', signal: shared.signal });
  const puts = Array.from({ length: calls }, () => ({
    value: `aborted #${app.context.nextId()}.`,
    controller: signals === 'one each' ? new AbortController() : shared,
  }));
  for (const { value, controller } of puts)
    void app
      .call('put', { mayFailWith: ['ABORTED'] }, (options) =>
        app.client.kv.put('aborted', value, { ...options, signal: controller.signal }),
      )
      .then((call) =>
        app.expectEffects(call, ({ history }) => history.filter((change) => change.value === value).length),
      );
  await idle(afterMs);
  const unsent = puts.filter(({ value }) => !app.requests.hasSent(value));
  for (const { controller } of puts) controller.abort();
  app.checker.atEnd(() => {
    for (const { value } of unsent)
      app.checker.check('outcomes', app.requests.hasSent(value) && `"${value}" was sent after its abort`);
  });
}

function keyOf(key: number): string {
  return `${SHARED}${key % KEYS}`;
}

function changesBy(id: number, { history }: StoreState): readonly Change[] {
  const written = `#${id}`;
  return history.filter(({ value }) => value === written);
}
