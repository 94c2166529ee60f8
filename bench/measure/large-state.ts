import type { Target } from '../targets/target.ts';

const MIB = 1024 * 1024;
const IN_FLIGHT = 64;

/** Size of the state that a benchmark writes before it starts. */
export interface LargeState {
  readonly stateMib: number;
  readonly valueBytes: number;
  /** Puts in flight while the state is written; 64 by default. */
  readonly inFlight?: number;
}

/** Returns the number of keys in the state. */
export function keysIn({ stateMib, valueBytes }: LargeState): number {
  return Math.ceil((stateMib * MIB) / valueBytes);
}

/** Returns the key with this index in the state. */
export function stateKey(at: number): string {
  return `fill/${String(at).padStart(9, '0')}`;
}

/** Writes the state. Returns the time that this took, in seconds. */
export async function fillState(target: Pick<Target, 'put'>, state: LargeState): Promise<number> {
  const startMs = performance.now();
  const keys = keysIn(state);
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let at = next++; at < keys; at = next++)
      await target.put(stateKey(at), valueOf(at, state.valueBytes));
  };
  await Promise.all(Array.from({ length: state.inFlight ?? IN_FLIGHT }, worker));
  return (performance.now() - startMs) / 1000;
}

/** Creates an incompressible value, like a photograph or a token. */
function valueOf(at: number, bytes: number): Uint8Array {
  const value = new Uint8Array(bytes);
  let seed = at + 1;
  for (let word = 0; word < bytes; word++) {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0;
    value[word] = seed >>> 16;
  }
  return value;
}
