import type {
  QueueQueryResult,
  QueueResult,
  ReceivedMessage,
} from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { all, Store } from '../../store.ts';

export const QUEUE = 'kvorum-queue';
export const body: Uint8Array = new Uint8Array();

/** The queue `q` in a store without Raft. */
export class Jobs {
  readonly store: Store = new Store(builtInMachines());

  constructor(version: number = PROTOCOL_VERSION) {
    this.store.tick({ raiseTo: version });
  }

  run(kind: string, fields: object = {}): QueueResult {
    return this.store.run<QueueResult>(QUEUE, { kind, queue: 'q', ...fields });
  }

  send(fields: object = {}): number {
    const result = this.run('send', { body, ...fields });
    return result.kind === 'sent' ? result.id : -1;
  }

  receive(fields: object = {}): readonly ReceivedMessage[] {
    const result = this.run('receive', { max: 1, finishMs: 100, ...fields });
    return result.kind === 'received' ? result.messages : [];
  }

  /** Adds a waiting consumer, and returns its waiter id. */
  wait(fields: object = {}): number | undefined {
    const result = this.run('receive', { max: 1, finishMs: 100, waits: true, ...fields });
    return result.kind === 'received' ? result.waiter : undefined;
  }

  /** Returns the number of consumers woken since a revision. */
  wokenSince(revision: number): number {
    return eventsFrom(this.store.tree, revision + 1, Infinity).filter(({ kind }) => kind === 'wake').length;
  }

  pass(ms: number): void {
    this.store.timeMs += ms;
    this.store.tick();
  }

  get summary(): unknown {
    const result = this.store.ask<QueueQueryResult>(QUEUE, { kind: 'queues' });
    return result.kind === 'queues' ? result.queues[0] : undefined;
  }

  get message(): unknown {
    const result = this.store.ask<QueueQueryResult>(QUEUE, { kind: 'messages', queue: 'q' });
    return result.kind === 'messages' ? result.messages[0] : undefined;
  }

  get records(): readonly unknown[] {
    return all(this.store.tree).filter(([key]) => key.startsWith(`${QUEUE}/`));
  }
}

export function receiptOf(message: ReceivedMessage | undefined): {
  readonly id?: number;
  readonly receipt?: number;
} {
  return { id: message?.id ?? 0, receipt: message?.receipt ?? 0 };
}
