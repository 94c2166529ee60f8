/** Election timeouts for which one message of the leader counts as contact while it arrives, before any doubling. */
export const TRANSIT_TIMEOUTS_MAX: number = 5;

/**
 * Limits the time for which a large message on a slow link postpones an election.
 *
 * Without a limit, a leader would stay in office although only its own links are slow. With a fixed limit, no leader could
 * replicate the message if all links are slow. So the limit doubles after a term in which a message exceeded it, and is
 * reset after a term in which no message needed more than the initial limit.
 *
 * A follower measures how long a message arrives. The leader measures how long it waits for a commit, so that it has the
 * same limit as the others once it is deposed.
 */
export class TransitLimit {
  readonly #initialTicksMax: number;
  #ticksMax: number;
  /** Ticks for which the current message has been in transit; undefined between messages. */
  #ticks: number | undefined;
  /** The longest transit in this term; undefined if the term has had no leader. */
  #longestTicks: number | undefined;

  constructor(electionTicks: number) {
    this.#initialTicksMax = TRANSIT_TIMEOUTS_MAX * electionTicks;
    this.#ticksMax = this.#initialTicksMax;
  }

  /** Whether the current message has been in transit for too long. */
  get isExceeded(): boolean {
    return (this.#ticks ?? 0) > this.#ticksMax;
  }

  tick(): void {
    if (this.#ticks !== undefined) this.#ticks += 1;
  }

  /** Records that a message is still in transit. */
  continued(): void {
    this.#ticks ??= 0;
    this.#longestTicks = Math.max(this.#longestTicks ?? 0, this.#ticks);
  }

  /** Records that a whole message has arrived. */
  completed(): void {
    this.#ticks = undefined;
    this.#longestTicks ??= 0;
  }

  /** Sets the limit for the next term. */
  termEnded(): void {
    if (this.#longestTicks === undefined) return;
    if (this.#longestTicks > this.#ticksMax) this.#ticksMax *= 2;
    else if (this.#longestTicks <= this.#initialTicksMax) this.#ticksMax = this.#initialTicksMax;
    this.#ticks = undefined;
    this.#longestTicks = undefined;
  }
}
