import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../../src/core/machine/framework/define-machine.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { Store } from '../../store.ts';

const CANONICAL = '7ff8000000000000';
/** What 0 / 0 gives on x64. */
const NEGATIVE = 'fff8000000000000';

const negativeNaN = (): number => Buffer.from(NEGATIVE, 'hex').readDoubleBE();

/** Uses a value as a record, a result and an event. Returns the bits of each NaN in the whole state. */
function storedBits(clusterVersion: number, valueOf: () => unknown): readonly string[] {
  const run = command({
    fields: {},
    apply: (records) => {
      records.put('mean', valueOf());
      return { result: valueOf(), events: [{ kind: 'set', key: 'mean', value: valueOf() }] };
    },
  });
  const store = new Store([defineMachine({ name: 'stats', commands: { run }, queries: {} })]);
  store.tick({ raiseTo: clusterVersion, enable: ['stats'] });
  store.run('stats', { kind: 'run' });
  return [...store.tree.view().encoded('', msgpackCodec)].flatMap(
    ([, bytes]) =>
      Buffer.from(bytes)
        .toString('hex')
        .match(/[7f]ff80{12}/g) ?? [],
  );
}

test.each([
  ['as a bare value', negativeNaN],
  ['in a list', () => [0.5, negativeNaN()]],
  ['in a nested field', () => ({ rows: [{ mean: negativeNaN() }] })],
])('NaN %s is canonical in records, results and events', (_, valueOf) => {
  expect(storedBits(SINCE.canonicalNaN, valueOf)).toEqual([CANONICAL, CANONICAL, CANONICAL]);
});

test('an earlier cluster version keeps the bits of NaN', () => {
  expect(storedBits(SINCE.canonicalNaN - 1, negativeNaN)).toContain(NEGATIVE);
});

test('a byte array keeps its bits', () => {
  const bits = storedBits(SINCE.canonicalNaN, () => Buffer.from(NEGATIVE, 'hex'));
  expect(bits).toEqual([NEGATIVE, NEGATIVE, NEGATIVE]);
});
