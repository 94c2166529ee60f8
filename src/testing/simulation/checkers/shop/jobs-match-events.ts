import type { MessageRow } from '../../../../core/machine/features/queue/queue-records.ts';
import type { Order } from '../../../../core/machine/features/shop/shop-types.ts';
import { lengthPrefixed } from '../../../../core/machine/framework/length-prefixed.ts';
import { binaryText } from '../../../../lib/base/binary-string.ts';
import type { CommittedHistory } from '../../monitors/reference.ts';
import { ORDER_QUEUES } from '../../workloads/shop/subscribing.ts';
import { claimAt, type ShopRule, type ShopStep } from './shop-step.ts';

/** Rule: each entry adds exactly one job for each of its events and each subscription to that event, and no other job. */
export class JobsMatchEvents implements ShopRule {
  readonly #history: Pick<CommittedHistory, 'changesOf' | 'eventsOf'>;
  /** The `attempts` of each subscription, by event and queue. */
  readonly #subscriptions = new Map<string, number>();

  constructor(history: Pick<CommittedHistory, 'changesOf' | 'eventsOf'>) {
    this.#history = history;
  }

  check(step: ShopStep): void {
    // Timers run before the entry's command, so a new subscription does not cover the events of its own entry.
    for (const queue of ORDER_QUEUES) this.#checkQueue(step, queue);
    const { applied, first } = step;
    if (applied === undefined || first !== undefined || applied.result.kind === 'refused') return;
    const { command } = applied;
    if (command.kind === 'subscribe')
      this.#subscriptions.set(`${command.event} ${command.queue}`, command.attempts);
    if (command.kind === 'unsubscribe') this.#subscriptions.delete(`${command.event} ${command.queue}`);
  }

  #checkQueue(step: ShopStep, queue: string): void {
    const expected = step.events.flatMap(({ kind, value }) => {
      const attempts = this.#subscriptions.get(`${kind} ${queue}`);
      if (attempts === undefined) return [];
      const { orderId } = value as Order;
      return `${JSON.stringify({ kind, orderId })} in group order/${orderId} with ${attempts} attempts`;
    });
    const bodies = this.#added<Uint8Array>(step, 'b', queue);
    const jobs = this.#added<MessageRow>(step, 'm', queue).map(({ 2: attemptsMax, 6: group }, at) => {
      const body = bodies[at] ?? new Uint8Array();
      return `${binaryText(body, 0, body.length)} in group ${group} with ${attemptsMax} attempts`;
    });
    const describe = (): string =>
      `${queue} got the jobs [${jobs.join()}], by the events [${expected.join()}]`;
    claimAt(jobs.join() === expected.join(), step, describe);
    const announced = this.#history
      .eventsOf(step.index)
      .filter(
        ({ machine, kind, key }) => machine === 'kvorum-queue' && kind === 'send' && key.slice(1) === queue,
      );
    claimAt(
      announced.length === jobs.length,
      step,
      () => `${queue} announced ${announced.length} of ${jobs.length} jobs`,
    );
  }

  /** Returns the records that an entry has added to one list of a queue, sorted by the ID of their message. */
  #added<Value>({ index }: ShopStep, list: string, queue: string): readonly Value[] {
    const prefix = `kvorum-queue/${list}${lengthPrefixed(queue)}`;
    return this.#history
      .changesOf(index)
      .filter(
        ({ key, before, after }) => key.startsWith(prefix) && before === undefined && after !== undefined,
      )
      .toSorted((one, other) => (one.key < other.key ? -1 : 1))
      .map(({ after }) => after as Value);
  }
}
