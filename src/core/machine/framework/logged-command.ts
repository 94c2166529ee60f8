import { assert } from '../../../lib/base/assert.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import type { LoggedCommand } from './command.ts';

/**
 * Commands up to this size in bytes are decoded as zero-copy views. Larger commands are copied, because a view of
 * one part would keep the whole command in memory.
 */
const VIEWED_BYTES_MAX = 16 * 1024;
/** Format version of the tuple below. A node that reads any other version stops rather than guess. */
const FORMAT = 1;

type Tuple = readonly [
  format: number,
  timeMs: number,
  wallMs: number,
  /** Id of the session; 0 if the command has none. */
  session: number,
  sequence: number,
  ackedBelow: number,
  machine: string,
  body: unknown,
];

/** Encodes a command for the log. */
export function encodeLogged(codec: Codec, command: LoggedCommand): Uint8Array {
  const { timeMs, wallMs, session, machine, body } = command;
  assert(Number.isSafeInteger(timeMs) && timeMs >= 0, 'log time is whole milliseconds from 0 up');
  const { id, sequence, ackedBelow } = session ?? { id: 0, sequence: 0, ackedBelow: 0 };
  const tuple: Tuple = [FORMAT, timeMs, wallMs, id, sequence, ackedBelow, machine, body];
  return codec.encode(tuple);
}

/**
 * Decodes a command from the log. The result may contain views of `bytes`, which must therefore never change. Bytes
 * that were not written by `encodeLogged` stop the node.
 */
export function decodeLogged(codec: Codec, bytes: Uint8Array): LoggedCommand {
  const tuple = bytes.length <= VIEWED_BYTES_MAX ? codec.view(bytes) : codec.decode(bytes);
  assert(
    Array.isArray(tuple) && tuple.length === 8 && tuple[0] === FORMAT,
    'the log holds commands of this release',
  );
  const [, timeMs, wallMs, id, sequence, ackedBelow, machine, body] = tuple as unknown as Tuple;
  return {
    timeMs,
    wallMs,
    session: id === 0 ? undefined : { id, sequence, ackedBelow },
    machine,
    body,
  };
}
