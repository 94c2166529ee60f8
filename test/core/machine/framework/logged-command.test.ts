import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LoggedCommand } from '../../../../src/core/machine/framework/command.ts';
import { decodeLogged, encodeLogged } from '../../../../src/core/machine/framework/logged-command.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';

const stamps = fc.record({
  id: fc.integer({ min: 1 }),
  sequence: fc.integer({ min: 1 }),
  ackedBelow: fc.integer({ min: 1 }),
});
const logged: fc.Arbitrary<LoggedCommand> = fc.record({
  machine: fc.string(),
  session: fc.option(stamps, { nil: undefined }),
  body: fc.oneof(
    fc.constant(null),
    fc.uint8Array(),
    fc.record({ kind: fc.constant('put'), key: fc.string() }),
  ),
  timeMs: fc.nat(),
  wallMs: fc.nat(),
});

test('a logged command survives an encode and decode round trip', async () => {
  await fc.assert(
    fc.property(logged, (command) => {
      expect(decodeLogged(msgpackCodec, encodeLogged(msgpackCodec, command))).toEqual(command);
    }),
  );
});

test('a logged command with a fractional time or an unknown format stops the node', () => {
  const command: LoggedCommand = { machine: 'kv', session: undefined, body: null, timeMs: 0.5, wallMs: 0 };
  expect(() => encodeLogged(msgpackCodec, command)).toThrow('whole milliseconds');
  for (const tuple of [null, [], [2, 0, 0, 0, 0, 0, 'kv', null], [1, 0, 0, 0, 0, 0, 'kv']]) {
    expect(() => decodeLogged(msgpackCodec, msgpackCodec.encode(tuple))).toThrow('this release');
  }
});
