import { expect, test, vi } from 'vitest';
import type { Position } from '../../../src/core/raft/entry.ts';
import type { RecordChange } from '../../../src/core/records/records.ts';
import { WaitMeter } from '../../../src/core/replica/health/wait-meter.ts';
import type { Purged, Staged, StateSynced, Written } from '../../../src/core/replica/shared/input.ts';
import type { Output } from '../../../src/core/replica/shared/output.ts';
import { DiskWriter, type DiskWriterOptions } from '../../../src/node/disk/disk-writer.ts';
import type { LogPurge, LogStorage } from '../../../src/node/storage/log-storage.ts';
import type { StateStorage } from '../../../src/node/storage/state-storage.ts';
import { EMPTY_OUTPUT } from '../../core/replica/empty-output.ts';
import { until } from '../../support/until.ts';
import { held, StoredRecords } from '../storage/contract/stored-records.ts';

const at = (index: number): Position => ({ index, term: 1 });
const change = (key: string): RecordChange => new StoredRecords().change(key, 1);

/** Storages that record each task when it starts, and finish it when the test says so. */
class Bench {
  readonly trace: string[] = [];
  readonly inputs: string[] = [];
  readonly failures: unknown[] = [];
  readonly #pending: { readonly name: string; readonly end: (error?: Error) => void }[] = [];
  readonly disk: DiskWriter;
  readonly state: StateStorage;
  logPurge: LogPurge = { isDone: true, compactTo: 0 };
  /** Decides whether the log's `writeSync` performs the write. */
  atOnce: () => boolean = () => false;

  constructor(options: Partial<DiskWriterOptions> = {}) {
    const log: LogStorage = {
      open: () => Promise.reject(new Error('not here')),
      write: ({ id }) => this.#begin(`log ${id}`),
      writeSync: () => this.atOnce(),
      purge: (index) => this.#begin(`purge log ${index}`).then(() => this.logPurge),
      diskLevel: 'ample',
      setPreallocation: () => undefined,
      close: () => Promise.resolve(),
    };
    this.state = {
      open: () => Promise.reject(new Error('not here')),
      write: (changes, applied) =>
        this.#begin(`state ${Array.from(changes, ({ key }) => key).join('')} ${applied.index}`),
      sync: () => this.#begin('sync'),
      stage: (changes) => this.#begin(`stage ${changes.map(({ key }) => key).join('')}`),
      discardStage: () => this.#begin('discard'),
      replace: (applied) => this.#begin(`replace ${applied.index}`),
      purge: (_, index) => this.#begin(`purge state ${index}`),
      purgedIndex: 0,
      isFull: false,
      collectGarbage: () => Promise.resolve(false),
      setPreallocation: () => undefined,
      close: () => Promise.resolve(),
    };
    this.disk = new DiskWriter({
      log,
      state: this.state,
      applied: at(0),
      onInput: (input) => this.inputs.push(describeInput(input)),
      onFailure: (error) => this.failures.push(error),
      ...options,
    });
  }

  async begun(name: string): Promise<void> {
    await until(
      `${name} is begun, after ${this.trace.join(', ')}`,
      () => this.trace.includes(name) || undefined,
    );
  }

  async finish(name: string, error?: Error): Promise<void> {
    await this.begun(name);
    const found = this.#pending.findIndex((pending) => pending.name === name);
    this.#pending.splice(found, 1)[0]!.end(error);
    await new Promise((resolve) => setImmediate(resolve));
  }

  #begin(name: string): Promise<void> {
    this.trace.push(name);
    return new Promise((resolve, reject) => {
      this.#pending.push({ name, end: (error) => (error === undefined ? resolve() : reject(error)) });
    });
  }
}

function describeInput(input: Written | Staged | StateSynced | Purged): string {
  if (input.kind === 'state-synced') return `synced ${input.index}`;
  if (input.kind === 'purged')
    return `${input.isDone ? 'purged' : 'not purged'} ${input.compactTo}${input.awaitsViews === true ? ' yet' : ''}`;
  return input.kind === 'written' ? `written ${input.write}` : `staged ${input.id}`;
}

const write = (id: number): Output['write'] => ({ id, entries: [] });

test('log writes may overlap, and each one is reported when it is complete', async () => {
  const bench = new Bench();
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(1) });
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(2) });
  await bench.begun('log 2');
  expect(bench.disk.logWrites).toBe(2);
  void bench.disk.settle().then(() => bench.inputs.push('settled'));
  await bench.finish('log 1');
  await bench.finish('log 2');
  expect(bench.inputs).toEqual(['written 1', 'written 2', 'settled']);
});

test('a synchronous log write needs an idle disk', async () => {
  const bench = new Bench();
  bench.atOnce = () => true;
  const isWritten = (output: Partial<Output>): boolean =>
    bench.disk.writeLogSync({ ...EMPTY_OUTPUT, ...output });
  expect(isWritten({})).toBe(false);
  expect(isWritten({ write: write(1) })).toBe(true);
  expect(isWritten({ write: write(2), replaceState: { applied: at(9) } })).toBe(false);
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(2) });
  expect(isWritten({ write: write(3) })).toBe(false);
  await bench.finish('log 2');
  expect(isWritten({ write: write(3) })).toBe(true);
  bench.disk.execute({ ...EMPTY_OUTPUT, replaceState: { applied: at(9) } });
  expect(isWritten({ write: write(4) })).toBe(false);
});

test('after a slow write, synchronous writes are suspended for many writes', () => {
  const meter = new WaitMeter(10);
  const bench = new Bench({ meter });
  bench.atOnce = () => true;
  const isWrittenAfter = (durationMs: number): boolean => {
    meter.wroteLog(durationMs);
    return bench.disk.writeLogSync({ ...EMPTY_OUTPUT, write: write(1) });
  };
  expect([isWrittenAfter(50), isWrittenAfter(51)]).toEqual([true, false]);
  expect(Array.from({ length: 100 }, () => isWrittenAfter(1)).indexOf(true)).toBe(99);
});

test('after a failed synchronous write, the disk accepts no more writes', () => {
  const bench = new Bench();
  const error = new Error('input/output error');
  bench.atOnce = () => {
    throw error;
  };
  const output = { ...EMPTY_OUTPUT, write: write(1) };
  expect(bench.disk.writeLogSync(output)).toBe(false);
  bench.disk.execute(output);
  bench.atOnce = () => true;
  expect(bench.disk.writeLogSync(output)).toBe(false);
  expect([bench.failures, bench.trace]).toEqual([[error], []]);
});

test('state writes run one after another, and a sync covers the writes before it', async () => {
  const bench = new Bench();
  bench.disk.execute({ ...EMPTY_OUTPUT, state: { changes: held(change('a')), applied: at(1) } });
  bench.disk.execute({ ...EMPTY_OUTPUT, state: { changes: held(change('b')), applied: at(2) } });
  bench.disk.execute({
    ...EMPTY_OUTPUT,
    state: { changes: held(change('c')), applied: at(3) },
    syncState: true,
  });
  bench.disk.execute({ ...EMPTY_OUTPUT, state: { changes: held(change('d')), applied: at(4) } });
  expect(bench.disk.stateWrites).toBe(4);
  await bench.finish('state a 1');
  await bench.finish('state b 2');
  await bench.finish('state c 3');
  await bench.finish('sync');
  await bench.finish('state d 4');
  expect(bench.trace).toEqual(['state a 1', 'state b 2', 'state c 3', 'sync', 'state d 4']);
  expect(bench.inputs).toEqual(['synced 3']);
  expect(bench.disk.stateWrites).toBe(0);
});

test('a node that stops stores its remaining state, syncs it, and then compacts the log', async () => {
  const bench = new Bench();
  bench.disk.execute({
    ...EMPTY_OUTPUT,
    state: { changes: held(change('a')), applied: at(1) },
    write: write(1),
  });
  const finished = bench.disk.finish({
    takeState: () => {
      bench.trace.push('asked');
      return { changes: held(change('b')), applied: at(2) };
    },
    compactLog: () => ({ id: 2, compactTo: 1, entries: [] }),
  });
  await bench.finish('log 1');
  for (const name of ['state a 1', 'state b 2', 'sync', 'log 2']) await bench.finish(name);
  await finished;
  expect(bench.trace).toEqual(['log 1', 'state a 1', 'asked', 'state b 2', 'sync', 'log 2']);
});

test('log writes after a replaced state wait until that state is on disk', async () => {
  const bench = new Bench();
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(1) });
  bench.disk.execute({ ...EMPTY_OUTPUT, replaceState: { applied: at(9) }, write: write(2) });
  bench.disk.execute({
    ...EMPTY_OUTPUT,
    write: write(3),
    state: { changes: held(change('a')), applied: at(10) },
  });
  await bench.begun('log 1');
  await bench.begun('replace 9');
  await new Promise((resolve) => setImmediate(resolve));
  expect(bench.trace.toSorted()).toEqual(['log 1', 'replace 9']);
  await bench.finish('replace 9');
  await bench.begun('log 3');
  expect(bench.trace.filter((name) => name.startsWith('log'))).toEqual(['log 1', 'log 2', 'log 3']);
  expect(bench.trace).toContain('state a 10');
});

test('after a failed write no other write starts, and the failure is reported once', async () => {
  const bench = new Bench();
  bench.disk.execute({ ...EMPTY_OUTPUT, replaceState: { applied: at(9) }, write: write(1) });
  bench.disk.execute({
    ...EMPTY_OUTPUT,
    state: { changes: held(change('a')), applied: at(10) },
    write: write(2),
  });
  const error = new Error('no space');
  await bench.finish('replace 9', error);
  await bench.disk.settle();
  expect(bench.failures).toEqual([error]);
  expect(bench.trace).toEqual(['replace 9']);
  bench.disk.execute({ ...EMPTY_OUTPUT, state: { changes: held(change('b')), applied: at(11) } });
  await new Promise((resolve) => setImmediate(resolve));
  expect(bench.trace).toEqual(['replace 9']);
});

test.each([
  ['state a 1', { state: { changes: held(change('a')), applied: at(1) } }],
  ['replace 1', { replaceState: { applied: at(1) } }],
])('the task "%s" waits for the audit log, and that wait counts as a state write', async (task, output) => {
  const meter = new WaitMeter(10);
  const syncs: (() => void)[] = [];
  const bench = new Bench({ meter, beforeStateWrite: () => new Promise((resolve) => syncs.push(resolve)) });
  bench.disk.execute({ ...EMPTY_OUTPUT, ...output });
  await new Promise((resolve) => setImmediate(resolve));
  meter.tick(0, 0);
  expect([bench.trace, meter.stateWaitMs]).toEqual([[], 10]);
  syncs[0]!();
  await bench.finish(task);
  expect(meter.stateWaitMs).toBe(0);
});

test('staged changes are stored or discarded in order, and only stored ones are reported', async () => {
  const bench = new Bench();
  const changes = [{ key: 'a', encoded: new Uint8Array(), bytes: 0, stamp: 1, stampBefore: 0 }];
  const stage = [{ kind: 'discard' }, { kind: 'write', id: 7, changes }] as const;
  bench.disk.execute({ ...EMPTY_OUTPUT, stage });
  for (const name of ['discard', 'stage a']) await bench.finish(name);
  expect([bench.trace, bench.inputs]).toEqual([['discard', 'stage a'], ['staged 7']]);
});

test.for([
  [{ isDone: true, compactTo: 0 }, undefined, ['purged 0']],
  [{ isDone: true, compactTo: 0 }, true, ['purged 0']],
  [{ isDone: true, compactTo: 0 }, false, []],
  [{ isDone: false, compactTo: 3 }, false, ['not purged 3']],
] as const)(
  'a log purge with %o, and %s for the other files, reports %o',
  async ([purge, others, inputs]) => {
    const bench = new Bench(others === undefined ? {} : { afterLogPurge: () => Promise.resolve(others) });
    bench.logPurge = purge;
    bench.disk.execute({
      ...EMPTY_OUTPUT,
      replaceState: { applied: at(9) },
      purge: { kind: 'log', index: 5 },
    });
    expect(bench.trace).toEqual(['replace 9']);
    for (const name of ['replace 9', 'purge log 5']) await bench.finish(name);
    expect([bench.inputs, bench.failures]).toEqual([inputs, []]);
  },
);

test.for([
  [{ purgedIndex: 4 }, ['not purged 0']],
  [{ purgedIndex: 5 }, ['purged 0']],
  [{ purgedIndex: 5, deferredPurge: Promise.resolve() }, ['not purged 0 yet', 'purged 0']],
] as const)('a state purge that leaves %o reports %o, and is not timed', async ([state, inputs]) => {
  const meter = new WaitMeter(10);
  const bench = new Bench({ meter });
  Object.assign(bench.state, state);
  const close = vi.fn<() => void>();
  const records = Object.assign(held(), { close });
  bench.disk.execute({ ...EMPTY_OUTPUT, purge: { kind: 'state', index: 5, records } });
  meter.tick(0, 0);
  expect(meter.stateWaitMs).toBe(0);
  await bench.finish('purge state 5');
  expect([bench.trace, bench.inputs, close.mock.calls.length]).toEqual([['purge state 5'], inputs, 1]);
});

test.for<readonly [string, Partial<Output>]>([
  ['log 1', { write: write(1) }],
  ['purge log 5', { purge: { kind: 'log', index: 5 } }],
  ['sync', { syncState: true }],
])('after the task "%s" has failed, a node that stops writes nothing', async ([task, output]) => {
  const bench = new Bench();
  const error = new Error('input/output error');
  bench.disk.execute({ ...EMPTY_OUTPUT, ...output });
  await bench.finish(task, error);
  bench.disk.execute({ ...EMPTY_OUTPUT, ...output });
  await bench.disk.finish({ takeState: expect.unreachable, compactLog: expect.unreachable });
  expect([bench.trace, bench.inputs, bench.failures]).toEqual([[task], [], [error]]);
});

test('a log write that was performed synchronously is not repeated, and its duration is measured', () => {
  const meter = new WaitMeter(10);
  const wroteLog = vi.spyOn(meter, 'wroteLog');
  const bench = new Bench({ meter });
  const output = { ...EMPTY_OUTPUT, write: write(1) };
  for (const isWritten of [false, true]) {
    bench.atOnce = () => isWritten;
    expect(bench.disk.writeLogSync(output)).toBe(isWritten);
  }
  bench.disk.execute(output, true);
  expect([bench.trace, wroteLog.mock.calls.length]).toEqual([[], 1]);
});

test.for([
  [undefined, ['sync', 'log 2']],
  [new Error('input/output error'), ['sync']],
] as const)(
  'a node without new state whose last sync ends with %o performs %j before it stops',
  async ([error, tasks]) => {
    const bench = new Bench();
    let isFinished = false;
    void bench.disk
      .finish({ takeState: () => undefined, compactLog: () => write(2) })
      .then(() => (isFinished = true));
    for (const task of tasks) {
      await bench.begun(task);
      expect(isFinished).toBe(false);
      await bench.finish(task, error);
    }
    expect([bench.trace, isFinished]).toEqual([tasks, true]);
  },
);

test('a log write waits for the last of two replaced states, and a sync reports that state', async () => {
  const bench = new Bench();
  for (const index of [8, 9]) bench.disk.execute({ ...EMPTY_OUTPUT, replaceState: { applied: at(index) } });
  await bench.finish('replace 8');
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(1), syncState: true });
  expect(bench.trace).toEqual(['replace 8', 'replace 9']);
  for (const name of ['replace 9', 'sync', 'log 1']) await bench.finish(name);
  bench.atOnce = () => true;
  expect([bench.inputs, bench.disk.writeLogSync({ ...EMPTY_OUTPUT, write: write(2) })]).toEqual([
    ['synced 9', 'written 1'],
    true,
  ]);
});

test('after two log writes have failed, a state write that has waited does not start', async () => {
  const audit = Promise.withResolvers<void>();
  const bench = new Bench({ beforeStateWrite: () => audit.promise });
  bench.disk.execute({
    ...EMPTY_OUTPUT,
    write: write(1),
    state: { changes: held(change('a')), applied: at(1) },
  });
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(2) });
  const settled = bench.disk.settle();
  await bench.finish('log 1', new Error('first'));
  await settled;
  audit.resolve();
  await bench.finish('log 2', new Error('second'));
  expect([bench.trace, bench.failures]).toMatchObject([['log 1', 'log 2'], [{ message: 'first' }]]);
});

test('each write is timed, and a state write releases its changes', async () => {
  const meter = new WaitMeter(10);
  const steps = [
    vi.spyOn(meter, 'logWriteBegan'),
    vi.spyOn(meter, 'logWriteEnded'),
    vi.fn<() => void>(),
    vi.fn<() => void>(),
  ] as const;
  const bench = new Bench({ meter, onStateWritten: steps[2] });
  const changes = Object.assign(held(change('a')), { close: steps[3] });
  bench.disk.execute({ ...EMPTY_OUTPUT, write: write(1), state: { changes, applied: at(1) } });
  for (const name of ['log 1', 'state a 1']) await bench.finish(name);
  expect(steps.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 1]);
});

test.for<readonly [string, number, Partial<Output>]>([
  ['replace 1', 0, { replaceState: { applied: at(1) } }],
  ['state a 1', 10, { state: { changes: held(change('a')), applied: at(1) } }],
  ['sync', 10, { syncState: true }],
])('after a tick, the task "%s" has waited for %i ms', async ([task, waitMs, output]) => {
  const meter = new WaitMeter(10);
  const bench = new Bench({ meter });
  bench.disk.execute({ ...EMPTY_OUTPUT, ...output });
  await bench.begun(task);
  meter.tick(0, 0);
  expect(meter.stateWaitMs).toBe(waitMs);
});
