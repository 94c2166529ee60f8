import { packBatch } from '../../../core/machine/root/batch/batch-requests.ts';
import {
  TXN,
  type Comparator,
  type Txn,
  type TxnComparison,
  type TxnOperation,
} from '../../../core/machine/root/txn/txn-requests.ts';
import type { KvPut } from '../../../core/machine/store/keys/kv-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { CallRecord } from '../calls.ts';
import { checkTxnHistory } from '../checkers/txn-history.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { awkwardBytes, awkwardKey } from './awkward-text.ts';
import { drawReadKind, type Submit, type Workload } from './workload.ts';

const KEYS = 6;
const ALL = { from: 't/', to: 't0' } as const;
const ACCOUNTS = ['ta', 'tb', 'tc'] as const;

/**
 * Clients that read and change several keys atomically, including in nested transactions, and sometimes together with a
 * bank transfer. Other clients move amounts between keys, whose sum must stay constant.
 */
export class TxnWorkload implements Workload {
  readonly name = 'txn';

  next(random: Random, submit: Submit): void {
    if (random.chance(0.4)) move(random, submit);
    else submit(command(random.chance(0.3) ? drawAtomicBatch(random) : drawTxn(random, 1)));
  }

  check({ calls, reference }: CheckedRun): void {
    const records = checkTxnHistory(calls, reference);
    const sum = ACCOUNTS.reduce((total, key) => total + numberIn(records.get(key)?.value), 0);
    claim(sum === 0, 'sum of accounts', () => `the accounts have ${sum} together instead of 0`);
  }
}

interface CheckedRun {
  readonly calls: readonly CallRecord[];
  readonly reference: Pick<CommittedHistory, 'entries'>;
}

/** Reads two accounts, and moves an amount between them if neither has changed since. */
function move(random: Random, submit: Submit): void {
  const from = random.integer(0, 2);
  const keys = [ACCOUNTS[from] ?? 'ta', ACCOUNTS[(from + random.integer(1, 2)) % 3] ?? 'tb'] as const;
  const amount = random.integer(1, 9);
  const reads = keys.map((key) => ({ kind: 'get', key }) as const);
  const query = {
    kind: 'query',
    machine: TXN,
    body: txn([], reads),
    ...drawReadKind(random),
  } as const;
  submit(query, (response) => {
    if (response.kind !== 'ok') return;
    const { results } = response.result as { readonly results: readonly Found[] };
    const compare = keys.map((key, at): TxnComparison => {
      return { key, target: 'modRevision', is: '=', than: results[at]?.entry?.modRevision ?? 0 };
    });
    const puts = keys.map((key, at): TxnOperation => {
      const value = numberIn(results[at]?.entry?.value) + (at === 0 ? -amount : amount);
      return { kind: 'put', key, value: bytes(String(value)) };
    });
    submit(command(txn(compare, puts, reads)));
  });
}

interface Found {
  readonly entry?: { readonly value: Uint8Array; readonly modRevision: number };
}

function drawTxn(random: Random, depth: number): Txn {
  const operations = (min: number): readonly TxnOperation[] =>
    Array.from({ length: random.integer(min, 3) }, () => drawOperation(random, depth));
  const compare = Array.from({ length: random.integer(0, 2) }, () => drawComparison(random));
  const success = operations(1);
  if (depth > 1 || random.chance(0.8)) return txn(compare, success, operations(0));
  const transfer = { from: random.pick(['a', 'b']), to: 'c', amount: random.integer(1, 60) };
  const part = { kind: 'command', machine: 'bank', body: { kind: 'transfer', ...transfer } } as const;
  return txn(compare, [...success, part], operations(0));
}

/** Returns a transaction in the form in which clients send many puts. Its size varies, to reach both paths that apply it. */
function drawAtomicBatch(random: Random): Txn {
  const first = random.integer(1, KEYS);
  const puts = Array.from({ length: random.integer(1, KEYS) }, (_, at): KvPut => {
    const key = awkwardKey('t/', ((first + at) % KEYS) + 1);
    return { kind: 'put', key, value: bytes(String(random.integer(0, 99))) };
  });
  const compare = random.chance(0.5) ? [drawComparison(random)] : [];
  return { ...txn(compare, [], [drawOperation(random, 2)]), puts: packBatch(puts) };
}

function drawOperation(random: Random, depth: number): TxnOperation {
  const key = drawKey(random);
  const choice = random.integer(1, 20);
  if (choice <= 8) return { kind: 'put', key, value: bytes(String(random.integer(0, 99))) };
  if (choice === 9)
    return {
      kind: 'put',
      key,
      value: awkwardBytes(random, 'expected'),
      expect: { version: random.integer(0, 3) },
    };
  if (choice <= 12) return { kind: 'delete', key };
  if (choice === 13) return { kind: 'delete-range', from: key, to: `${key}\0` };
  if (choice <= 15)
    return { kind: 'range', ...ALL, limit: 100, reverse: false, keysOnly: false, countOnly: false };
  if (choice <= 17 && depth < 3) return drawTxn(random, depth + 1);
  return { kind: 'get', key };
}

function drawComparison(random: Random): TxnComparison {
  const is = random.pick<Comparator>(['=', '!=', '<', '>']);
  const keys = random.chance(0.8) ? { key: drawKey(random) } : ALL;
  const choice = random.integer(1, 5);
  if (choice === 1) return { ...keys, target: 'value', is, than: bytes(String(random.integer(0, 99))) };
  if (choice === 2) return { ...ALL, target: 'count', is, than: random.integer(0, KEYS) };
  const target = random.pick(['version', 'version', 'version', 'createRevision', 'modRevision'] as const);
  return { ...keys, target, is, than: random.integer(0, target === 'version' ? 3 : 200) };
}

function drawKey(random: Random): string {
  return awkwardKey('t/', random.integer(1, KEYS));
}

function txn(
  compare: readonly TxnComparison[],
  success: readonly TxnOperation[],
  failure: readonly TxnOperation[] = [],
): Txn {
  return { kind: 'txn', compare, success, failure };
}

function command(body: Txn): Parameters<Submit>[0] {
  return { kind: 'command', machine: TXN, body };
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function numberIn(value: Uint8Array | undefined): number {
  return value === undefined ? 0 : Number(new TextDecoder().decode(value));
}
