import type { Message } from '../../../core/raft/message.ts';
import type { World } from '../world.ts';

/** A message in flight between two nodes. */
export interface Flight {
  /** Sequence number of the message in the run, from 1. */
  readonly number: number;
  readonly message: Message;
  readonly sentUs: number;
  arrivesUs: number;
}

/** A message that has arrived or was lost. */
export interface EndedFlight extends Flight {
  readonly isLost: boolean;
}

/** Number of delivered or lost messages that are retained. */
const ENDED_MAX = 200;
/** Virtual time in µs for which the page draws a dropped message as being in flight. */
const LOST_AFTER_US = 60_000;

/** Tracks all in-flight messages, and lets a user drop or delay one. */
export class Flights {
  readonly #world: World;
  readonly #flights = new Map<number, Flight>();
  #finished: EndedFlight[] = [];
  #count = 0;
  /** Id of the last message that a link dropped. These ids count down from -1, since a user cannot act on such messages. */
  #lost = 0;

  constructor(world: World) {
    this.#world = world;
    world.network.onFlight = (message, arrivesUs) => this.#begin(message, arrivesUs);
    world.network.onLoss = (message) => {
      const { nowUs: sentUs } = world.events;
      const arrivesUs = sentUs + LOST_AFTER_US;
      this.#end({ number: --this.#lost, message, sentUs, arrivesUs }, { isLost: true });
    };
  }

  /** In-flight messages, oldest first. */
  get all(): readonly Flight[] {
    return [...this.#flights.values()];
  }

  /** The last messages that have arrived or were lost. */
  get finished(): readonly EndedFlight[] {
    return this.#finished;
  }

  lose(number: number): void {
    const flight = this.#flights.get(number);
    if (flight === undefined) return;
    this.#flights.delete(number);
    this.#end(flight, { isLost: true });
  }

  /** Delays the message with this number by `forUs`. */
  hold(number: number, forUs: number): void {
    const flight = this.#flights.get(number);
    if (flight !== undefined) flight.arrivesUs += forUs;
  }

  /** Returns a function that delivers the message once it is due, unless it has been dropped. */
  #begin(message: Message, arrivesUs: number): (deliver: () => void) => void {
    const { events } = this.#world;
    const flight: Flight = { number: ++this.#count, message, sentUs: events.nowUs, arrivesUs };
    this.#flights.set(flight.number, flight);
    const arrive = (deliver: () => void): void => {
      if (!this.#flights.has(flight.number)) return;
      const leftUs = flight.arrivesUs - events.nowUs;
      if (leftUs > 0) events.after(leftUs, () => arrive(deliver));
      else {
        this.#flights.delete(flight.number);
        this.#end(flight, { isLost: false });
        deliver();
      }
    };
    return arrive;
  }

  #end(flight: Flight, { isLost }: { readonly isLost: boolean }): void {
    this.#finished.push({ ...flight, isLost });
    if (this.#finished.length > 2 * ENDED_MAX) this.#finished = this.#finished.slice(-ENDED_MAX);
  }
}
