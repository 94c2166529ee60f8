import { claim } from '../violation.ts';

/** Maximum number of events per virtual second: several times the rate of a healthy cluster with clients and faults. */
const EVENTS_PER_SECOND_MAX = 100_000;
const SECOND_US = 1_000_000;

/** Detects message storms: messages that endlessly trigger new messages, with no timer in between. */
export class EventRate {
  #secondUs = 0;
  #events = 0;

  /**
   * Counts one event at this virtual time.
   *
   * @throws Violation if there are too many in one second
   */
  count(nowUs: number): void {
    const secondUs = nowUs - (nowUs % SECOND_US);
    if (secondUs !== this.#secondUs) {
      this.#secondUs = secondUs;
      this.#events = 0;
    }
    this.#events++;
    claim(
      this.#events <= EVENTS_PER_SECOND_MAX,
      'clusters fall silent',
      () =>
        `more than ${EVENTS_PER_SECOND_MAX} events in one virtual second: messages cause new ones without end`,
    );
  }
}
