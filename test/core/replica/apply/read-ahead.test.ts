import { expect, test } from 'vitest';
import { CLOCK, type LoggedCommand } from '../../../../src/core/machine/framework/command.ts';
import { encodeLogged } from '../../../../src/core/machine/framework/logged-command.ts';
import type { Entry } from '../../../../src/core/raft/entry.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { readAhead } from '../../../../src/core/replica/apply/applied-state.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';

const STAMP = { id: 1, sequence: 1, ackedBelow: 1 };

const unknown = (): undefined => undefined;

function command(machine: string, body: unknown): LoggedCommand {
  return { timeMs: 1, wallMs: 1, session: machine === CLOCK ? undefined : STAMP, machine, body };
}

function entry(index: number, content: LoggedCommand | 'noop' | 'unknown'): Entry {
  if (content === 'noop') return { index, term: 1, kind: 'noop', data: new Uint8Array() };
  const data =
    content === 'unknown' ? msgpackCodec.encode('a later format') : encodeLogged(msgpackCodec, content);
  return { index, term: 1, kind: 'command', data };
}

test('entries are decoded in advance, but only up to the next clock command', () => {
  const first = command('kv', 'first');
  const clock = command(CLOCK, { version: 3 });
  const entries = [first, 'noop', clock, 'unknown'] as const;
  const log = entries.map((content, at) => entry(at + 1, content));
  expect(readAhead(msgpackCodec, new RecordTree(), log, 0, unknown)).toEqual([first, undefined, clock]);
  expect(readAhead(msgpackCodec, new RecordTree(), log, 2, unknown)).toEqual([clock]);
  expect(() => readAhead(msgpackCodec, new RecordTree(), log, 3, unknown)).toThrow(
    'commands of this release',
  );
});

test('an entry is not decoded if it is cached', () => {
  const known = command('kv', 'first');
  const log = [entry(1, 'unknown'), entry(2, known)];
  const [first, second] = readAhead(msgpackCodec, new RecordTree(), log, 0, ({ index }) =>
    index === 1 ? known : undefined,
  );
  expect(first).toBe(known);
  expect(second).toEqual(known);
});

test('a long list of entries is decoded in batches, and no batch is empty', () => {
  const log = Array.from({ length: 1000 }, (_, at) => entry(at + 1, command('kv', at)));
  const bodies: unknown[] = [];
  while (bodies.length < log.length) {
    const part = readAhead(msgpackCodec, new RecordTree(), log, bodies.length, unknown);
    expect(part.length).toBeGreaterThan(0);
    bodies.push(...part.map((each) => each?.body));
  }
  expect(bodies).toEqual(log.map((_, at) => at));
});
