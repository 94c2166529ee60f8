/** Faults of a directed link. All given faults apply at the same time. */
export interface LinkFault {
  /** Whether the link is cut: open connections are reset, new ones are refused. */
  readonly cut?: boolean;
  /** Whether data is silently held back. It is delivered after the stall. */
  readonly stalled?: boolean;
  /** Delay of all data, in ms. */
  readonly delayMs?: number;
  /** Maximum random delay on top of `delayMs`, in ms. Data stays in order, as with TCP. */
  readonly jitterMs?: number;
  readonly bytesPerSecond?: number;
  /** Probability per chunk that the connection is reset. */
  readonly resetChance?: number;
  /** Probability per chunk that one bit is flipped. */
  readonly flipChance?: number;
  /** Probability per chunk that the chunk is truncated. */
  readonly truncateChance?: number;
  /** Probability per chunk that the whole chunk is dropped. */
  readonly dropChance?: number;
}

export const NO_FAULT: LinkFault = {};

/** Combines several faults of a link into one, with the worst value of each field. */
export function worstOf(faults: readonly LinkFault[]): LinkFault {
  const [first = NO_FAULT, ...others] = faults;
  if (others.length === 0) return first;
  const most = (name: keyof LinkFault): number =>
    Math.max(...faults.map((fault) => Number(fault[name] ?? 0)));
  const rates = faults.map(({ bytesPerSecond }) => bytesPerSecond).filter((rate) => rate !== undefined);
  return {
    cut: most('cut') > 0,
    stalled: most('stalled') > 0,
    delayMs: most('delayMs'),
    jitterMs: most('jitterMs'),
    ...(rates.length === 0 ? {} : { bytesPerSecond: Math.min(...rates) }),
    resetChance: most('resetChance'),
    flipChance: most('flipChance'),
    truncateChance: most('truncateChance'),
    dropChance: most('dropChance'),
  };
}

/** How often each link fault took effect, as evidence that a test really injected faults. */
export interface LinkFaultCounts {
  /** Connections that were reset or refused by a cut. */
  cuts: number;
  /** Chunks that waited for the end of a stall. */
  stalls: number;
  /** Chunks that were delayed. */
  delays: number;
  /** Chunks that were sent at a limited rate. */
  throttles: number;
  resets: number;
  flips: number;
  truncations: number;
  drops: number;
}

/** Returns counts that are all 0. */
export function noCounts(): LinkFaultCounts {
  return { cuts: 0, stalls: 0, delays: 0, throttles: 0, resets: 0, flips: 0, truncations: 0, drops: 0 };
}

/** Allocates memory for {@link sharedCounts}. */
export function countsMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(Object.keys(noCounts()).length * Uint32Array.BYTES_PER_ELEMENT);
}

/** Returns counts that are stored in `memory`. One thread may change them, and any thread may read them. */
export function sharedCounts(memory: SharedArrayBuffer): LinkFaultCounts {
  const cells = new Uint32Array(memory);
  const counts = noCounts();
  for (const [at, name] of Object.keys(counts).entries()) {
    Object.defineProperty(counts, name, {
      get: () => Atomics.load(cells, at),
      set: (count: number) => {
        Atomics.store(cells, at, count);
      },
    });
  }
  return counts;
}
