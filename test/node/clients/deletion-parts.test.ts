import { expect, test } from 'vitest';
import { DeletionParts } from '../../../src/node/clients/deletion-parts.ts';

const FIRST = { kind: 'delete-prefix', prefix: 'k' } as const;

/** Returns the size of the second part of a deletion that follows a put. */
function secondPart({ other = 'kv', clientMs = 1, quorumMs = 0.5 }) {
  const [parts, connection] = [
    new DeletionParts(
      () => quorumMs,
      () => 1e6,
    ),
    {},
  ];
  const send = (body: object, nowMs: number) =>
    parts.arrived('kv', body, nowMs) ? parts.resize(connection, body, nowMs) : undefined;
  send({ kind: 'put' }, 0);
  expect(send(FIRST, 1)).toEqual(FIRST);
  parts.arrived(other, { kind: 'other' }, 50);
  parts.replied(connection, FIRST, { more: true }, 100);
  return send({ ...FIRST, keysMax: 500 }, 100 + clientMs)?.keysMax;
}

test('later parts are small only while other requests arrive, and grow with distance', () => {
  expect(secondPart({})).toBe(500);
  expect(secondPart({ other: 'sessions' })).toBeUndefined();
  expect(secondPart({ clientMs: 40 })).toBeGreaterThan(10_000);
  expect(secondPart({ quorumMs: 40 })).toBeGreaterThan(10_000);
});

test('a deletion ends although writers add more than a small part in each round trip', () => {
  let keys = 30_000;
  const [parts, connection] = [
    new DeletionParts(
      () => 0,
      () => keys,
    ),
    {},
  ];
  for (let nowMs = 0; keys > 0 && nowMs < 20; nowMs++) {
    keys += 3_000;
    parts.arrived('kv', { kind: 'put' }, nowMs);
    keys -= parts.resize(connection, { ...FIRST, keysMax: 500 }, nowMs).keysMax ?? 10_000;
    parts.replied(connection, FIRST, { more: true }, nowMs);
  }
  expect(keys).toBeLessThanOrEqual(0);
});

test('concurrent deletions of one connection keep their own counts', () => {
  const keys = { few: 10_000, many: 900_000 };
  const parts = new DeletionParts(
    () => 0,
    (deletion) => ('prefix' in deletion && deletion.prefix === 'few' ? keys.few : keys.many),
  );
  const connection = {};
  const sizes = [0, 1, 2].flatMap((nowMs) =>
    (['few', 'many'] as const).map((prefix) => {
      const deletion = { ...FIRST, prefix, keysMax: 500 };
      parts.arrived('kv', { kind: 'put' }, nowMs);
      const { keysMax } = parts.resize(connection, deletion, nowMs);
      keys[prefix] -= keysMax ?? 0;
      parts.replied(connection, deletion, { more: true }, nowMs);
      return keysMax;
    }),
  );
  expect(sizes).toEqual([undefined, undefined, 500, 500, 500, 500]);
});
