import { randomUUID } from 'node:crypto';
import type { Client } from '../../../client/client.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { eventKey } from './internal-keys.ts';

/** A user event, such as a deployment, that applications on any host can wait for. */
export interface UserEvent {
  readonly id: string;
  readonly name: string;
  /** Base64-encoded bytes. */
  readonly payload: string;
  /** Pattern for the hosts to which the event is delivered; empty for all. `service` and `tag` are similar filters. */
  readonly node: string;
  readonly service: string;
  readonly tag: string;
}

export type StoredUserEvent = UserEvent & { readonly revision: number };

/** Number of events that are retained, as in Consul. */
const EVENTS_MAX = 256;

/** The user events of the cluster. */
export class UserEvents {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  async fire(request: Omit<UserEvent, 'id'>): Promise<UserEvent> {
    const event: UserEvent = { id: randomUUID(), ...request };
    await this.#client.kv.put(eventKey(event.id), JSON.stringify(event));
    const { events } = await this.list();
    for (const { id } of events.slice(0, -EVENTS_MAX)) await this.#client.kv.delete(eventKey(id));
    return event;
  }

  /** Returns the events, oldest first, and the revision at which they were read. */
  async list(
    options: ReadOptions = {},
  ): Promise<{ readonly events: readonly StoredUserEvent[]; readonly revision: number }> {
    const { entries, revision } = await this.#client.kv.range(
      { prefix: eventKey('') },
      { ...options, limit: EVENTS_MAX * 2 },
    );
    const events = entries.map((entry): StoredUserEvent => ({
      ...(JSON.parse(entry.text()) as UserEvent),
      revision: entry.createRevision,
    }));
    return { events: events.toSorted((one, other) => one.revision - other.revision), revision };
  }
}

/** Derives an event's index from its id. Consul clients compute the same value to find the events they have not seen. */
export function indexOfEvent({ id }: Pick<UserEvent, 'id'>): string {
  const digits = id.replaceAll('-', '');
  return String(BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`));
}
