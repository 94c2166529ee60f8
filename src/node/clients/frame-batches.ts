import type { StoreEvent } from '../../core/machine/framework/command.ts';
import { batchesOf } from '../../lib/base/batches.ts';
import type { ServerFrame } from '../../wire/frames.ts';

const FRAME_BYTES = 64;
const FIELD_BYTES = 8;

export interface BatchLimits {
  readonly batchBytesMax: number;
  readonly batchFramesMax: number;
}

/** Splits the frames into batches within both limits, in order. A frame larger than `batchBytesMax` gets its own batch. */
export function frameBatches(
  frames: readonly ServerFrame[],
  { batchBytesMax: bytesMax, batchFramesMax: itemsMax }: BatchLimits,
): readonly (readonly ServerFrame[])[] {
  if (frames.length === 1) return [frames];
  return batchesOf(frames, frameBytes, { bytesMax, itemsMax });
}

function frameBytes(frame: ServerFrame): number {
  switch (frame.kind) {
    case 'result':
      return FRAME_BYTES + valueBytes(frame.result);
    case 'watch-events':
      return FRAME_BYTES + frame.requests.length * FIELD_BYTES + eventBytes(frame.events);
    default:
      return FRAME_BYTES;
  }
}

/** Estimates the encoded size of events. */
export function eventBytes(events: readonly StoreEvent[]): number {
  return events.reduce((bytes, { key, value }) => bytes + key.length + valueBytes(value), 0);
}

/** Estimates the size of a value, which depends mainly on its strings and byte arrays. */
function valueBytes(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return FIELD_BYTES;
  if (value instanceof Uint8Array) return value.length;
  let bytes = FIELD_BYTES;
  if (Array.isArray(value)) {
    for (const item of value) bytes += valueBytes(item);
  } else {
    for (const name in value) bytes += valueBytes((value as Readonly<Record<string, unknown>>)[name]);
  }
  return bytes;
}
