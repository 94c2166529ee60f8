/** Values of custom state machines fit into every message and record that later carries them. */

import { expect, test } from 'vitest';
import { clientSettings } from '../../../../src/client/options.ts';
import * as limits from '../../../../src/core/machine/framework/limits.ts';
import type { AnyMachine, MachineEvent } from '../../../../src/core/machine/framework/machine.ts';
import { REPLIES_PER_RECORD } from '../../../../src/core/machine/store/sessions/session-records.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { sizeOf, VALUE_DEPTH_MAX, WRAPPING_DEPTH_MAX } from '../../../../src/core/records/size-of.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { MSGPACK_DEPTH_MAX } from '../../../../src/lib/codec/msgpack-check.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { DEFAULT_LIMITS, nodeConfig } from '../../../../src/node/config.ts';
import { decodeServerFrames, encodeServerFrames } from '../../../../src/wire/server-codec.ts';
import * as wire from '../../../../src/wire/wire-limits.ts';
import { PACKING } from '../../../node/storage/contract/stored-records.ts';
import { PROTOCOL_2 } from '../../../support/protocols.ts';
import { Store } from '../store.ts';

const nested = (levels: number): unknown => (levels === 0 ? 1 : [nested(levels - 1)]);
const fields = (count: number): object =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, 1]));

const event = (value: unknown, kind = 'made', key = 'k'): MachineEvent => ({ kind, key, value });

/** The values that the machine produces, by command name, since a command cannot carry values of this size. */
const values: Readonly<Record<string, () => unknown>> = {
  'a record of too many bytes': () => ({ put: 'x'.repeat(limits.RECORD_BYTES_MAX) }),
  'a record with a key of too many bytes': () => ({ key: 'x'.repeat(limits.RECORD_BYTES_MAX), put: 1 }),
  'a record of too many fields': () => ({ put: [fields(limits.OBJECT_FIELDS_MAX + 1)] }),
  'a result of too many bytes': () => ({ result: new Uint8Array(limits.RESULT_BYTES_MAX) }),
  'a result of too many fields': () => ({ result: fields(limits.OBJECT_FIELDS_MAX + 1) }),
  'events of too many bytes': () => ({ events: [event(new Uint8Array(limits.EVENTS_BYTES_MAX))] }),
  'an event of too long a kind': () => ({ events: [event(1, 'x'.repeat(limits.EVENT_KIND_LENGTH_MAX + 1))] }),
  'an event of too long a key': () => ({
    events: [event(1, 'made', 'x'.repeat(limits.EVENT_KEY_BYTES_MAX + 1))],
  }),
  'as much as there may be': () => ({
    put: fields(limits.OBJECT_FIELDS_MAX),
    result: nested(VALUE_DEPTH_MAX),
    events: [event(nested(VALUE_DEPTH_MAX - 3))],
  }),
};

const maker: AnyMachine = {
  name: 'maker',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, command) => {
    const {
      key = 'k',
      put,
      result = null,
      events = [],
    } = values[command as string]!() as {
      readonly key?: string;
      readonly put?: unknown;
      readonly result?: unknown;
      readonly events?: readonly MachineEvent[];
    };
    if (put !== undefined) records.put(key, put);
    return { result, events };
  },
  query: (_records, size) => new Uint8Array(size as number),
};

function storeOf(version: number): Store {
  const store = new Store([maker]);
  store.tree = new RecordTree([], PACKING);
  store.applyRaw('clock', { raiseTo: version }, undefined);
  return store;
}

test('a command fails without effect if its values are too large to send', () => {
  const store = storeOf(PROTOCOL_VERSION);
  for (const what of Object.keys(values).slice(0, -1)) {
    const outcome = store.outcome('maker', what);
    expect([what, outcome]).toMatchObject([what, { kind: 'refused', code: 'MACHINE_FAILED' }]);
    expect(outcome).toHaveProperty('message', expect.stringMatching(/^maker: ValueTooLargeError: .*\d+/));
  }
  expect(store.tree.space('maker').size).toBe(0);
  expect(store.revision).toBe(1);
});

test('the largest allowed values are stored and sent', () => {
  const store = storeOf(PROTOCOL_VERSION);
  const outcome = store.outcome('maker', 'as much as there may be');
  expect(outcome).toMatchObject({ kind: 'applied', result: nested(VALUE_DEPTH_MAX) });
  // A node that shuts down persists everything, including the events and the result stored for retries.
  const stored = Array.from(store.tree.takeChanges(), (change) => change.encoded(msgpackCodec));
  expect(stored.length).toBeGreaterThan(3);
  const result = { kind: 'result', request: 1, revision: 1, index: 1, staleMs: undefined } as const;
  const frame = { ...result, result: nested(VALUE_DEPTH_MAX) };
  expect(decodeServerFrames(encodeServerFrames([frame]))).toStrictEqual([frame]);
});

test('log entries of an earlier version keep their results under the new limits', () => {
  const store = storeOf(PROTOCOL_2);
  for (const what of ['a record of too many fields', 'a result of too many fields']) {
    expect(store.outcome('maker', what)).toMatchObject({ kind: 'applied' });
  }
  for (const change of store.tree.takeChanges()) change.encoded(msgpackCodec);
  const [wide] = store.tree.space('maker').get<object[]>('k')!;
  expect(msgpackCodec.decode(msgpackCodec.encode(wide))).toStrictEqual(wide);
});

test('an oversized command or query result is rejected before it is sent', () => {
  const store = storeOf(PROTOCOL_VERSION);
  const command = [fields(limits.OBJECT_FIELDS_MAX + 1)];
  expect(store.root.parseCommand('maker', command)).toMatchObject({ code: 'VALUE_TOO_LARGE' });
  const ask = (size: number) => store.root.query(store.tree, 'maker', size);
  expect(ask(limits.QUERY_RESULT_BYTES_MAX)).toMatchObject({ kind: 'refused', code: 'MACHINE_FAILED' });
  expect(ask(limits.QUERY_RESULT_BYTES_MAX - 100)).toMatchObject({ kind: 'answered' });
});

test('the limits for state machines are lower than those for messages, records and snapshots', () => {
  // A string of the widest characters has the largest encoding relative to its `sizeOf`.
  const text = '\u{ffff}'.repeat(10_000);
  const times = Math.ceil(msgpackCodec.encode(text).length / sizeOf(text));
  expect(times).toBe(3);

  const { payloadBytesMax } = clientSettings({ endpoints: '127.0.0.1:1' });
  const besides = DEFAULT_LIMITS.batchBytesMax;
  for (const bytes of [limits.RESULT_BYTES_MAX, limits.QUERY_RESULT_BYTES_MAX, limits.EVENTS_BYTES_MAX]) {
    expect(times * bytes + besides).toBeLessThan(Math.min(payloadBytesMax, DEFAULT_LIMITS.bufferedBytesMax));
  }
  const config = { id: 1, clusterId: 'c', address: '127.0.0.1:1', directory: 'd' };
  for (const given of [{}, { peerFrameBytesMax: 32 * 1024 * 1024 }, { valueBytesMax: 30 * 1024 * 1024 }]) {
    const { peerFrameBytesMax, valueBytesMax } = nodeConfig({ ...config, limits: given }).limits;
    for (const bytes of [limits.RECORD_BYTES_MAX, REPLIES_PER_RECORD * limits.RESULT_BYTES_MAX]) {
      expect(times * bytes).toBeLessThan(peerFrameBytesMax);
    }
    expect(REPLIES_PER_RECORD * valueBytesMax).toBeLessThan(peerFrameBytesMax);
  }

  expect(VALUE_DEPTH_MAX + WRAPPING_DEPTH_MAX).toBeLessThanOrEqual(MSGPACK_DEPTH_MAX);
  expect(wire.BODY_DEPTH_MAX).toBeLessThan(VALUE_DEPTH_MAX);
  expect(limits.EVENT_KEY_BYTES_MAX).toBeLessThanOrEqual(wire.KEY_BYTES_MAX);
  expect(limits.EVENT_KIND_LENGTH_MAX).toBeLessThanOrEqual(wire.EVENT_KIND_LENGTH_MAX);
  // The minimum size of an event: four headers and a value.
  expect(limits.EVENTS_BYTES_MAX / 16).toBeLessThanOrEqual(wire.EVENTS_PER_FRAME_MAX);
});
