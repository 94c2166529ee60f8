import { isDocumentRecord } from '../../../core/machine/features/collection/collection-requests.ts';
import {
  type PinHolder,
  UnreadableValueError,
  type ColdLocation,
  type ValueSource,
} from '../../../core/records/cold-values.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import { claim } from '../violation.ts';

const NAME = 'a cold value is read from where it is stored';

/** What the simulated values need of their node. */
export interface ValuesHost {
  /** Runs a function once the disk has read ahead, unless the node crashes first. */
  afterPrefetch(run: () => void): void;
  /** Decides whether a read fails: once, or because the value is damaged. */
  drawFault(): SimulatedValues['fault'];
  countCoverage(what: string): void;
}

/** The cold values of one run of a node. Each is an extent of its own, which disappears as soon as a real one may. */
export class SimulatedValues implements ValueSource {
  readonly #bytesMin: number;
  readonly #host: ValuesHost;
  readonly #extents = new Map<number, Uint8Array>();
  readonly #pinned = new Map<PinHolder, number[]>();
  #last = 0;
  /** Why a read has failed. */
  fault: 'error' | 'damage' | undefined;
  /** Checkers read values too, and get no fault. */
  isInTurn = false;

  constructor(bytesMin: number, host: ValuesHost) {
    this.#bytesMin = bytesMin;
    this.#host = host;
  }

  /** Stores a record's value if it may be cold, and returns its location. */
  store(key: string, encoded: Uint8Array): ColdLocation | undefined {
    const slash = key.indexOf('/');
    if (encoded.length < this.#bytesMin || !isDocumentRecord(key.slice(0, slash), key.charCodeAt(slash + 1)))
      return undefined;
    this.#extents.set(++this.#last, encoded);
    return {
      extent: this.#last,
      offset: 0,
      length: encoded.length,
      checksum: msgpackCodec.checksum(encoded) >>> 0,
    };
  }

  delete(extents: Iterable<number>): void {
    for (const extent of extents) this.#extents.delete(extent);
  }

  pin(location: ColdLocation, holder: PinHolder): ColdLocation {
    const extents = this.#pinned.get(holder) ?? [];
    this.#pinned.set(holder, extents);
    extents.push(++this.#last);
    this.#extents.set(this.#last, this.#extents.get(location.extent) ?? new Uint8Array());
    return { ...location, extent: this.#last };
  }

  unpin(holder: PinHolder): void {
    this.delete(this.#pinned.get(holder) ?? []);
    this.#pinned.delete(holder);
  }

  read({ extent, checksum }: ColdLocation): Uint8Array {
    if (this.isInTurn) this.fault = this.#host.drawFault();
    if (this.isInTurn && this.fault !== undefined) throw new UnreadableValueError(this.fault);
    const bytes = this.#extents.get(extent) ?? new Uint8Array();
    claim(bytes.length > 0, NAME, () => `extent ${extent} was deleted`);
    claim(
      msgpackCodec.checksum(bytes) >>> 0 === checksum,
      NAME,
      () => `extent ${extent} holds another value`,
    );
    if (this.isInTurn) this.#host.countCoverage('cold value read');
    return bytes;
  }

  prefetch(_: readonly ColdLocation[], onDone: () => void): void {
    this.#host.countCoverage('cold values prefetched');
    this.#host.afterPrefetch(onDone);
  }
}
