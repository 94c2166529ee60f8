import { expect, test } from 'vitest';
import { unpackTxnResult } from '../../../../src/core/machine/root/txn/txn-batch-requests.ts';
import type { TxnResult } from '../../../../src/core/machine/root/txn/txn-requests.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import type { SimulatedResponse, SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { checkEventsMatchChanges } from '../../../../src/testing/simulation/checkers/events-match-changes.ts';
import { checkTxnHistory } from '../../../../src/testing/simulation/checkers/txn-history.ts';
import { BankWorkload } from '../../../../src/testing/simulation/workloads/bank-workload.ts';
import { bank } from '../../../../src/testing/simulation/workloads/bank.ts';
import { TxnWorkload } from '../../../../src/testing/simulation/workloads/txn-workload.ts';
import { type Applied, committed, query } from '../checkers/committed.ts';
import { PlainLog } from '../checkers/plain-log.ts';

const BASE = Number(process.env['SEED']);
const RUNS = 20;
const CALLS = 300;

function play(seed: number): PlainLog {
  const random = new SeededRandom(seed);
  const log = new PlainLog([...builtInMachines(), bank]);
  log.pass(1);
  const submit = (call: SimulatedCall): SimulatedResponse => {
    try {
      return log.submit(call);
    } catch (error) {
      // A bank account has insufficient funds, so the whole transaction fails.
      expect((error as Error).message).toContain('has too little');
      return { kind: 'refused', code: 'MACHINE_FAILED' };
    }
  };
  const workload = new TxnWorkload();
  for (let call = 0; call < CALLS; call++) {
    workload.next(random, (each, done) => {
      const response = submit(each);
      done?.(response);
    });
  }
  return log;
}

const body = (compare: readonly object[], ...success: readonly object[]): object => ({
  kind: 'txn',
  compare,
  success,
  failure: [],
});
const done = (succeeded: boolean, ...results: readonly object[]): object => ({
  kind: 'txn',
  succeeded,
  results,
});
const check =
  (...applied: readonly Applied[]) =>
  () =>
    checkTxnHistory([], committed(applied));

test('random transactions have the same results as in an independent model', () => {
  const seen = new Set<string>();
  for (let seed = BASE; seed < BASE + RUNS; seed++) {
    const reference = play(seed);
    const check = (): void => {
      new TxnWorkload().check({ calls: reference.calls, reference });
      new BankWorkload().check({ reference });
      checkEventsMatchChanges(reference, 'kv');
    };
    expect(check, `seed ${seed}`).not.toThrow();
    for (const { answer } of reference.calls) {
      const result = unpackTxnResult((answer as { readonly result: unknown }).result) as TxnResult;
      seen.add(result.kind === 'refused' ? result.reason : String(result.succeeded));
    }
  }
  expect([...seen].sort()).toEqual(['false', 'part-refused', 'true', 'written-twice']);
});

test('the model agrees when a refused transaction compares the revision of its own write', () => {
  const reference = play(1_334_309_841);
  expect(() => new TxnWorkload().check({ calls: reference.calls, reference })).not.toThrow();
});

test('a transaction with a wrong branch, a wrong result or a partial effect is detected', () => {
  const value = new Uint8Array([49]);
  const put = (key: string): object => ({ kind: 'put', key, value });
  const putResult = { kind: 'put', revision: 1, createRevision: 1, version: 1 };
  const first: Applied = {
    machine: 'kvorum-txn',
    body: body([], put('t/1'), put('t/2')),
    result: done(true, putResult, putResult),
  };
  const entry = { key: 't/2', value, createRevision: 1, modRevision: 1, version: 1 };
  const get = body([], { kind: 'get', key: 't/2' });
  const read = (result: object): Applied => ({ machine: 'kvorum-txn', body: get, result });
  expect(check(first, read(done(true, { kind: 'get', entry })))).not.toThrow();
  expect(check(first, read(done(true, { kind: 'get' })))).toThrow('txn model: entry 2');
  const compare = [{ key: 't/1', target: 'modRevision', is: '=', than: 0 }];
  expect(check(first, { ...read(done(true)), body: body(compare) })).toThrow('txn model: entry 2');
  expect(check(first, { ...read(done(false)), body: body(compare) })).not.toThrow();
  const stale = query('kvorum-txn', get, 1, done(true, { kind: 'get' }));
  expect(() => checkTxnHistory([stale], committed([first]))).toThrow('a query at index 1');
});
