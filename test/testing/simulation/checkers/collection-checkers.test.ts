import { expect, test } from 'vitest';
import { STEP_PAUSE_MS } from '../../../../src/core/machine/features/collection/collection-limits.ts';
import type { CollectionRecord } from '../../../../src/core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../../../src/core/machine/features/collection/collection-requests.ts';
import type { Records } from '../../../../src/core/records/records.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { checkCollectionHistory } from '../../../../src/testing/simulation/checkers/collection/collection-history.ts';
import {
  checkCollectionReads,
  checkLiveQuery,
} from '../../../../src/testing/simulation/checkers/collection/collection-reads.ts';
import { checkIndexRecords } from '../../../../src/testing/simulation/checkers/collection/index-records.ts';
import { checkRacingInserts } from '../../../../src/testing/simulation/checkers/collection/racing-inserts.ts';
import { Coverage } from '../../../../src/testing/simulation/reports/coverage.ts';
import {
  ACCOUNTS,
  ACCOUNTS_DEFINITION,
  NEW_DEFINITION,
  OLD_DEFINITION,
  OPEN_TICKETS,
  type Ticket,
  TICKETS,
} from '../../../../src/testing/simulation/workloads/collection/tickets.ts';
import { PlainLog } from './plain-log.ts';

const coverage = new Coverage();

const ticket = (id: number, fields: object = {}): Ticket => ({
  id,
  status: 'open',
  rank: id,
  email: `u${id}`,
  ...fields,
});

const write = (document: Ticket, fields: object = {}): object => ({
  kind: 'write',
  collection: TICKETS,
  mode: 'replace',
  document: JSON.stringify(document),
  definition: OLD_DEFINITION,
  ...fields,
});

const DEPLOY = { kind: 'define', collection: TICKETS, definition: NEW_DEFINITION };

/** Returns a log that writes this many tickets, and then applies the commands. */
function logOf(tickets: number, ...commands: readonly object[]): PlainLog {
  const log = new PlainLog(builtInMachines());
  for (const body of [...Array.from({ length: tickets }, (_, at) => write(ticket(at + 1))), ...commands])
    log.submit({ kind: 'command', machine: 'compare' in body ? 'kvorum-txn' : COLLECTIONS, body });
  return log;
}

/** Returns the check of a log in which the last command seems to have been another one. */
function withLastBody(log: PlainLog, body: object): () => unknown {
  expect(() => checkCollectionHistory(log, coverage)).not.toThrow();
  const last = present(log.entries.get(log.entries.size), 'the log has entries');
  log.entries.set(last.index, { ...last, logged: { ...last.logged, body } });
  return () => checkCollectionHistory(log, coverage);
}

/** Returns the check of a log's records after a change of them. */
function damaged(
  log: PlainLog,
  damage: (records: Records, keysOf: (kind: string) => string[]) => void,
): () => unknown {
  const records = log.tree.space(COLLECTIONS);
  expect(() => checkIndexRecords(records)).not.toThrow();
  damage(records, (kind) => Array.from(records.range(kind, `${kind}\xff`), ([key]) => key));
  return () => checkIndexRecords(records);
}

function changeIndexes(records: Records, fields: object): void {
  const collection = present(records.get<CollectionRecord>(`c${TICKETS}`), 'the collection exists');
  records.put(`c${TICKETS}`, {
    ...collection,
    indexes: collection.indexes.map((index) => ({ ...index, ...fields })),
  });
}

const copyLastToFront = (records: Records, keysOf: (kind: string) => string[]): string => {
  const key = keysOf('i')[2] ?? '';
  records.put(`${key.slice(0, 6)}\0${key.slice(6)}`, records.get(key));
  return key;
};

test('a missing, a surplus and a misplaced index entry are detected', () => {
  const missing = damaged(logOf(3), (records, keysOf) => records.delete(keysOf('i')[2] ?? ''));
  expect(missing).toThrow('entry 2 of the ready index byStatus of tickets is no document');
  expect(damaged(logOf(3), copyLastToFront)).toThrow('entry 0 of the ready index');
  const misplaced = damaged(logOf(3), (records, keysOf) => records.delete(copyLastToFront(records, keysOf)));
  expect(misplaced).toThrow('entry 0 of the ready index');
});

test('an entry ahead of the cursor, and a duplicate in a unique index, are detected', () => {
  const ahead = damaged(logOf(2), (records) => changeIndexes(records, { state: 'building' }));
  expect(ahead).toThrow('entry 0 of the building index');
  const duplicate = damaged(logOf(1, write(ticket(2, { rank: 1 }))), (records) =>
    changeIndexes(records, { unique: true }),
  );
  expect(duplicate).toThrow('has both 1 and 2');
});

test.each([
  ['continues the backfill', logOf(40, DEPLOY)],
  ['expires', logOf(0, write(ticket(1), { ttlMs: 5 }))],
  ['removes', logOf(1, { kind: 'drop-index', collection: TICKETS, index: 'byStatus' })],
])('the loss of the task that %s is detected', (what, log) => {
  const check = damaged(log, (records, keysOf) => keysOf('t').forEach((key) => records.delete(key)));
  expect(check).toThrow(`no task ${what}`);
});

test('a wrong usage counter is detected', () => {
  const check = damaged(logOf(2), (records, keysOf) => records.delete(keysOf('u')[0] ?? ''));
  expect(check).toThrow('tickets has 2 documents');
});

test('the model detects an accepted duplicate, a needless refusal, and a merge that loses fields', () => {
  const [unique, duplicate] = [write(ticket(2)), write(ticket(2, { email: 'u1' }))];
  expect(withLastBody(logOf(1, DEPLOY, unique), duplicate)).toThrow('not a refusal as duplicate');
  expect(withLastBody(logOf(1, DEPLOY, duplicate), unique)).toThrow('not {"kind":"written"');
  expect(withLastBody(logOf(1, write({ id: 1 })), write({ id: 1 }, { mode: 'merge' }))).toThrow(
    'collection model',
  );
});

const txn = (revision: number): object => ({
  kind: 'txn',
  compare: [{ target: 'documents', ...OPEN_TICKETS.span, count: 2, revision }],
  success: [{ kind: 'command', machine: COLLECTIONS, body: write(ticket(3)) }],
  failure: [],
});

test('the model detects a transaction that commits although its documents have changed', () => {
  expect(withLastBody(logOf(2, txn(100)), txn(1))).toThrow('not {"kind":"txn","succeeded":false');
});

test('the model detects a wrong TTL, and a document that expires early', () => {
  const log = logOf(0, write(ticket(1), { ttlMs: 5 }));
  expect(withLastBody(log, write(ticket(1), { ttlMs: 6 }))).toThrow('"expiresMs":5}, not');
  const expired = logOf(0, write(ticket(1), { ttlMs: 5 }));
  expired.pass(5);
  const last = present(expired.entries.get(expired.entries.size), 'the log has entries');
  expired.entries.set(last.index, { ...last, logged: { ...last.logged, timeMs: 4 } });
  expect(() => checkCollectionHistory(expired, coverage)).toThrow('before its time');
});

test('the model detects an index that fails for documents that never violated it', () => {
  const log = logOf(40, write(ticket(2, { email: 'u1' })), DEPLOY);
  for (let step = 0; step < 5; step++) log.pass(STEP_PAUSE_MS);
  expect(() => checkCollectionHistory(log, coverage)).not.toThrow();
  const changesOf: PlainLog['changesOf'] = (index) =>
    log.changesOf(index).map((change) => {
      if (!change.key.endsWith(`/c${TICKETS}`)) return change;
      return {
        ...change,
        after: JSON.parse(JSON.stringify(change.after).replace('"other":1', '"other":3')) as unknown,
      };
    });
  const reference = { entries: log.entries, changesOf, eventsOf: (index: number) => log.eventsOf(index) };
  expect(() => checkCollectionHistory(reference, coverage)).toThrow('the index byEmail failed for');
});

test('a page that skips or repeats a document, or ends the query early, is detected', () => {
  const history = checkCollectionHistory(logOf(4), coverage);
  const check = (id: number, last?: string) => (): void => {
    const result = { kind: 'page', documents: JSON.stringify([ticket(id)]), ...(last && { last }) } as const;
    const read = { view: OPEN_TICKETS, limit: 1, reverse: false, after: ticket(1), index: 100, result };
    checkCollectionReads([read], history, coverage);
  };
  expect(check(2, 'more')).not.toThrow();
  for (const wrong of [check(1, 'more'), check(3, 'more'), check(2)])
    expect(wrong).toThrow('pages of collections');
});

test('a live query that misses a leaving document, or gets one outside of its result, is detected', () => {
  const log = logOf(1, write(ticket(1, { status: 'done' })), write(ticket(2, { status: 'done' })));
  const expected = [...log.entries.keys()].flatMap((index) => log.eventsOf(index));
  const puts = expected.filter(({ kind }) => kind === 'put');
  const selection = { machine: COLLECTIONS, key: '', prefix: false };
  const check = (count: number) => (): void =>
    checkLiveQuery(
      { name: 'live', selection, fromRevision: 1, toRevision: 100, events: puts.slice(0, count) },
      expected,
    );
  expect(check(2)).not.toThrow();
  expect(check(1)).toThrow('live saw nothing');
  expect(check(3)).toThrow('where nothing was due');
});

const race = (definition: object): PlainLog =>
  logOf(
    0,
    ...[1, 2].map((id) => write({ id, email: 'r' }, { collection: ACCOUNTS, mode: 'insert', definition })),
  );

test('racing inserts with two winners, or with none, are detected', () => {
  const [right, unguarded] = [race(ACCOUNTS_DEFINITION), race(OLD_DEFINITION)];
  expect(() => checkRacingInserts(right.calls, right.tree, coverage)).not.toThrow();
  expect(() => checkRacingInserts(unguarded.calls, unguarded.tree, coverage)).toThrow('has the address of 1');
  expect(() => checkRacingInserts(unguarded.calls, right.tree, coverage)).toThrow('belongs to 1');
  for (const call of right.calls)
    expect(() => checkRacingInserts([call], logOf(0).tree, coverage)).toThrow('belongs to undefined');
});
