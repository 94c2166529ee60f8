import * as fc from 'fast-check';
import type { Codec } from '../../../src/lib/base/codec.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { decodeClientFrames, encodeClientFrames } from '../../../src/wire/client-codec.ts';
import { decodeRows } from '../../../src/wire/message-bytes.ts';
import { decodePeerFrames, encodePeerFrames } from '../../../src/wire/peer-codec.ts';
import { decodeServerFrames, encodeServerFrames } from '../../../src/wire/server-codec.ts';
import { clientFrame, peerFrame, serverFrame } from '../../wire/arbitraries.ts';
import { sealMessage } from '../../wire/seal-message.ts';
import type { Target } from './fuzz.ts';
import { damage, mutate, noise } from './mutate.ts';

/** Number of valid messages of each kind from which hostile messages are derived. */
const SAMPLES = 400;

type Decode = (message: Uint8Array) => unknown;

const client = await samplesOf(fc.array(clientFrame, { minLength: 1, maxLength: 3 }).map(encodeClientFrames));
const server = await samplesOf(fc.array(serverFrame, { minLength: 1, maxLength: 3 }).map(encodeServerFrames));
const peer = await samplesOf(fc.array(peerFrame, { minLength: 1, maxLength: 3 }).map(encodePeerFrames));

function samplesOf(messages: fc.Arbitrary<Uint8Array>): Promise<readonly Uint8Array[]> {
  return fc.sample(messages, { seed: 1, numRuns: SAMPLES });
}

/** Fuzz targets for the wire decoders: noise, corrupted bytes, and fields with wrong types and sizes. */
export const WIRE_TARGETS: readonly Target[] = [
  ...targetsOf('client frames', client, decodeClientFrames),
  ...targetsOf('server frames', server, decodeServerFrames),
  ...targetsOf('peer frames', peer, decodePeerFrames),
  { name: 'msgpack', attack: (random) => attackCodec(msgpackCodec, random) },
];

/** Returns a corrupted message of a client or a peer. */
export function hostileMessage(side: 'client' | 'peer', random: SeededRandom): Uint8Array {
  return random.pick([damaged, misshapen])(random.pick({ client, peer }[side]), random);
}

function targetsOf(name: string, samples: readonly Uint8Array[], decode: Decode): readonly Target[] {
  return [
    { name: `${name}, bytes`, attack: (random) => tryDecode(decode, damaged(random.pick(samples), random)) },
    {
      name: `${name}, fields`,
      attack: (random) => tryDecode(decode, misshapen(random.pick(samples), random)),
    },
  ];
}

/** Corrupts a message. Half of the corrupted messages get a valid checksum, since an attacker can compute one too. */
function damaged(message: Uint8Array, random: SeededRandom): Uint8Array {
  if (random.chance(0.5)) return damage(message, random);
  return sealMessage(damage(message.subarray(5), random));
}

function misshapen(message: Uint8Array, random: SeededRandom): Uint8Array {
  const rows = mutate(decodeRows(msgpackCodec, message), random);
  try {
    return sealMessage(msgpackCodec.encode(rows));
  } catch {
    // The encoder rejects this value, so noise is used instead.
    return noise(1, random);
  }
}

function tryDecode(decode: Decode, message: Uint8Array): 'taken' | 'refused' {
  try {
    decode(message);
    return 'taken';
  } catch (error) {
    if (error instanceof StoreError && error.code.startsWith('PROTOCOL_')) return 'refused';
    throw error;
  }
}

function attackCodec(codec: Codec, random: SeededRandom): 'taken' | 'refused' {
  const bytes = damage(random.pick(client).subarray(5), random);
  let value: unknown;
  try {
    value = codec.decode(bytes);
  } catch (error) {
    // Callers expect the codec's own errors, but not those of the JavaScript engine.
    if (error instanceof RangeError && error.message.includes('call stack')) throw error;
    return 'refused';
  }
  if (Object.getPrototypeOf(Object(value)) === null) throw new Error('a value without a prototype');
  return 'taken';
}
