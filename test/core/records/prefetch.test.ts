/** Prefetching memory must never change a result, whatever keys are announced. */

import { expect, test } from 'vitest';
import type { LoggedCommand } from '../../../src/core/machine/framework/command.ts';
import { createRoot } from '../../../src/core/machine/root/root.ts';
import { createKv } from '../../../src/core/machine/store/kv/kv.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { all } from '../machine/store.ts';

const PACKING = { codec: msgpackCodec, openRecordsMax: 0 };
const names: readonly string[] = Array.from({ length: 300 }, (_, at) => `k${at}`);

function command(machine: string, body: unknown): LoggedCommand {
  return { timeMs: 1, wallMs: 1, session: undefined, machine, body };
}

test('prefetching changes no records, and accepts unknown keys', () => {
  const tree = new RecordTree([], PACKING);
  const space = tree.space('a');
  space.lookAhead(names);
  for (const [at, name] of names.entries()) tree.put(`a/${name}`, new Uint8Array(at * 100));
  for (const [at, name] of names.entries()) if (at % 3 !== 0) tree.delete(`a/${name}`);
  const before = all(tree);
  space.lookAhead([...names, 'never there']);
  expect(all(tree)).toEqual(before);
  for (const name of names) tree.delete(`a/${name}`);
  space.lookAhead(names);
  expect(tree.size).toBe(0);
});

test('changes in many spaces are all listed, with their values', () => {
  const tree = new RecordTree([], PACKING);
  const put = new Map<string, unknown>();
  for (const [space, records] of Object.entries({ a: 100, b: 1000, c: 3 })) {
    for (let at = 0; at < records; at++) {
      const key = `${space}/${at}`;
      put.set(key, at % 7 === 0 ? 'x'.repeat(20_000) : at);
      tree.put(key, put.get(key));
    }
  }
  const changes = tree.takeForStorage(1);
  const reported = new Map(Array.from(changes, ({ key, value }): [string, unknown] => [key, value]));
  changes.close();
  expect(reported).toEqual(put);
});

test('prefetching covers only large spaces, and ignores errors of their state machine', () => {
  const requests: unknown[] = [];
  const keyOf = (body: unknown): string => {
    requests.push(body);
    if (body === 'bad') throw new Error('no luck');
    return 'key';
  };
  const kv = { ...createKv(), keyOf };
  const root = createRoot([kv, { ...createKv(), name: 'small', keyOf }]);
  const tree = new RecordTree([], PACKING);
  const commands = [command('kv', 'bad'), undefined, command('small', 'small'), command('kv', 'good')];
  root.lookAhead(tree, commands);
  expect(requests).toEqual([]);
  for (let at = 0; at < 70_000; at++) tree.put(`kv/${at}`, at);
  root.lookAhead(tree, commands);
  expect(requests).toEqual(['bad', 'good']);
});
