import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StoreError } from '../../src/lib/base/errors.ts';
import { decodeClientFrames, encodeClientFrames } from '../../src/wire/client-codec.ts';
import { decodePeerFrames, encodePeerFrames } from '../../src/wire/peer-codec.ts';
import {
  decodeServerFrames,
  encodeBeforeEvents,
  encodeEvents,
  encodeServerFrames,
} from '../../src/wire/server-codec.ts';
import { clientFrame, peerFrame, serverFrame } from './arbitraries.ts';
import { sealMessage } from './seal-message.ts';

const decoders = [decodeClientFrames, decodeServerFrames, decodePeerFrames];

/** Asserts that every decoder either returns frames or throws a StoreError for these bytes. */
function expectNoCrash(message: Uint8Array): void {
  for (const decode of decoders) {
    try {
      decode(message);
    } catch (error) {
      expect(error).toBeInstanceOf(StoreError);
      expect(['PROTOCOL_VERSION', 'PROTOCOL_VIOLATION']).toContain((error as StoreError).code);
    }
  }
}

test('client frames survive an encode and decode round trip', async () => {
  await fc.assert(
    fc.property(fc.array(clientFrame, { maxLength: 5 }), (frames) => {
      expect(decodeClientFrames(encodeClientFrames(frames))).toEqual(frames);
    }),
  );
});

test('server frames survive an encode and decode round trip', async () => {
  await fc.assert(
    fc.property(fc.array(serverFrame, { maxLength: 5 }), (frames) => {
      expect(decodeServerFrames(encodeServerFrames(frames))).toEqual(frames);
    }),
  );
});

test('a message built from pre-encoded events has the same bytes', async () => {
  const eventsFrame = serverFrame.filter((frame) => frame.kind === 'watch-events');
  await fc.assert(
    fc.property(eventsFrame, (frame) => {
      const events = encodeEvents(frame.events);
      const message = Buffer.concat([encodeBeforeEvents(frame, events), events.bytes]);
      expect(message.equals(encodeServerFrames([frame]))).toBe(true);
    }),
  );
});

test('peer frames survive an encode and decode round trip', async () => {
  await fc.assert(
    fc.property(fc.array(peerFrame, { maxLength: 5 }), (frames) => {
      expect(decodePeerFrames(encodePeerFrames(frames))).toEqual(frames);
    }),
  );
});

test('random bytes cause no error other than a StoreError', async () => {
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 300 }), expectNoCrash), { numRuns: 2000 });
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (body) => expectNoCrash(sealMessage(body))),
    { numRuns: 2000 },
  );
});

test('a truncated message, or one with a flipped bit, is rejected', async () => {
  const frames = fc.array(peerFrame, { maxLength: 3 });
  await fc.assert(
    fc.property(frames, fc.nat(), fc.nat({ max: 7 }), fc.boolean(), (sent, at, bit, cuts) => {
      const message = encodePeerFrames(sent);
      const damaged = message.slice(0, cuts ? at % message.length : message.length);
      if (!cuts) damaged[at % damaged.length] = (damaged[at % damaged.length] ?? 0) ^ (1 << bit);
      expect(() => decodePeerFrames(damaged)).toThrow(StoreError);
    }),
    { numRuns: 2000 },
  );
});

test('mutated messages cause no error other than a StoreError', async () => {
  const message = fc.oneof(
    fc.array(clientFrame, { maxLength: 3 }).map(encodeClientFrames),
    fc.array(serverFrame, { maxLength: 3 }).map(encodeServerFrames),
    fc.array(peerFrame, { maxLength: 3 }).map(encodePeerFrames),
  );
  const mutations = fc.array(fc.tuple(fc.nat(), fc.nat({ max: 255 })), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(message, mutations, fc.nat(), (original, changes, cut) => {
      const mutated = original.slice(0, cut % 3 === 0 ? cut % (original.length + 1) : original.length);
      for (const [at, byte] of changes) {
        if (mutated.length > 0) mutated[at % mutated.length] = byte;
      }
      expectNoCrash(mutated);
      expectNoCrash(sealMessage(mutated.subarray(5))); // Also with a valid checksum, as if it had missed the mutation.
    }),
    { numRuns: 3000 },
  );
});

test('decoded entries do not share the memory of their frame', () => {
  const data = new Uint8Array([1, 2, 3]);
  const message = encodePeerFrames([
    {
      kind: 'peer-messages',
      messages: [
        {
          kind: 'append-request',
          from: 1,
          to: 2,
          term: 1,
          previous: { index: 0, term: 0 },
          commitIndex: 0,
          entries: [{ index: 1, term: 1, kind: 'command', data }],
        },
      ],
    },
  ]);
  const decoded = decodePeerFrames(message);
  message.fill(0);
  expect(decoded[0]).toMatchObject({ messages: [{ entries: [{ data }] }] });
});
