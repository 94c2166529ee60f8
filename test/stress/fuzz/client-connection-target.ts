import { setImmediate } from 'node:timers/promises';
import { assert } from '../../../src/lib/base/assert.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { SharedEvents } from '../../../src/node/clients/shared-events.ts';
import { encodeClientFrames } from '../../../src/wire/client-codec.ts';
import { HELLO, MemoryConnection, resultOf } from '../../node/clients/memory-connection.ts';
import type { Target } from './fuzz.ts';
import { hostileMessage } from './wire-targets.ts';

/** Sizes around the limits below, and around 64 KiB, above which `MessageWriter` takes another path. */
const SIZES = [0, 100, 5_000, 30_000, 70_000];
const LIMITS = {
  bufferedBytesLow: 8_000,
  bufferedBytesTotalLow: 50_000,
  bufferedBytesMax: 200_000,
  batchBytesMax: 20_000,
  receiptMs: 1_000,
  stallMs: 1_000,
  idleMs: 3_000,
};

/** A client sends valid and corrupted messages, and reads at any pace, while its node sends replies and events. */
export const CLIENT_CONNECTION_TARGET: Target = {
  name: 'client connection',
  attack: async (random) => {
    const memory = new MemoryConnection(LIMITS);
    const { connection, socket, sendBudget } = memory;
    try {
      socket.drain(random.pick([0, 80_000, 200_000]));
      if (random.chance(0.1)) connection.refuse('CONNECTION_LIMIT', 'full');
      connection.checkInvariants();
      if (random.chance(0.8)) memory.receive(HELLO);
      for (let n = random.integer(1, 16); n > 0; n--) {
        if (connection.greeted && random.chance(0.5)) actAsNode(memory, random);
        else actAsClient(memory, random);
        connection.checkInvariants();
        await setImmediate();
        connection.checkInvariants();
      }
    } finally {
      socket.destroy();
      await memory.closed;
    }
    connection.checkInvariants();
    assert(sendBudget.share === LIMITS.bufferedBytesLow, 'a closed connection has returned its share');
    return connection.greeted ? 'taken' : 'refused';
  },
};

function actAsClient(memory: MemoryConnection, random: SeededRandom): void {
  const { socket } = memory;
  if (random.chance(0.5)) return socket.drain(random.pick(SIZES));
  if (random.chance(0.7)) return memory.receive(encodeClientFrames([{ kind: 'ping' }]));
  random.pick<() => unknown>([
    () => memory.receive(HELLO),
    () => memory.receive(hostileMessage('client', random)),
    // A WebSocket frame with a reserved opcode.
    () => socket.push(Buffer.of(0x83, 0x80, 0, 0, 0, 0)),
    () => socket.destroy(),
  ])();
}

function actAsNode({ connection, sendBudget }: MemoryConnection, random: SeededRandom): void {
  if (random.chance(0.2)) return connection.keepAlive();
  if (random.chance(0.05)) return connection.close('SHUTTING_DOWN', 'stopping');
  if (random.chance(0.25)) {
    const value = new Uint8Array(random.pick(SIZES));
    const events = new SharedEvents(
      [{ revision: 1, machine: 'kv', kind: 'put', key: 'a', value }],
      sendBudget,
    );
    return connection.sendEvents({ kind: 'watch-events', requests: [1], after: 0, revision: 1 }, events);
  }
  for (let n = random.integer(1, 3); n > 0; n--) connection.push(resultOf(random.pick(SIZES)));
  if (random.chance(0.2)) connection.flushSoon();
  else connection.flush();
}
