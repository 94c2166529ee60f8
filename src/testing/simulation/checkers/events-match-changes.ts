import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import { fromKvRow, type KvRow } from '../../../core/machine/store/keys/kv-records.ts';
import type { KvPutEvent, KvRecord } from '../../../core/machine/store/keys/kv-types.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { deepEqual } from '../deep-equal.ts';
import type { Changed } from '../properties/state-follows-log.ts';
import { claim } from '../violation.ts';

/** A committed log, with the changes and the events of each entry. */
export interface HistoryWithEvents {
  readonly entries: ReadonlyMap<Index, unknown>;
  changesOf(index: Index): readonly Changed[];
  eventsOf(index: Index): readonly StoreEvent[];
}

/** A state machine's records whose changes are visible to watchers. */
interface WatchedRecords {
  /** Key prefix of these records in the whole store. */
  readonly prefix: string;
  /** Returns the key under which watch events report this record. */
  eventKey(key: string, record: unknown): string;
  /** Returns the part of the record that appears in its watch events. */
  visible(record: unknown): unknown;
  /** Extracts the record from an event. By default, the record is the event's whole value. */
  recordIn?(event: unknown): unknown;
}

type Identified = Readonly<Record<string, unknown>>;

const WATCHED: Readonly<Record<string, readonly WatchedRecords[]>> = {
  kv: [
    {
      prefix: 'kv/',
      eventKey: (key) => key,
      // Ignores the TTL, because changing only the TTL emits no event.
      visible: (record) => withoutTtl(fromKvRow(record as KvRow)),
      recordIn: (event) => {
        const { previousRevision: _, ...record } = event as KvPutEvent;
        return withoutTtl(record);
      },
    },
  ],
  registry: [
    {
      prefix: 'registry/i/',
      eventKey: (key) => key,
      // A heartbeat changes only the deadline, which events do not contain.
      visible: (record) => (record as { readonly instance: unknown }).instance,
    },
  ],
  shop: [
    identified('u', 'user'),
    identified('p', 'product'),
    identified('o', 'order'),
    {
      prefix: 'shop/s/',
      eventKey: (_, record) => `session/${String(sessionIn(record)['sessionId'])}`,
      // Omits the login token, because it is secret and changes when a client repeats its login.
      visible: sessionIn,
    },
  ],
};

const DELETION_KINDS: readonly string[] = [
  'delete',
  'deregister',
  'product-deleted',
  'user-deleted',
  'cart-deleted',
  'order-archived',
  'session-ended',
];
const NAME = 'events tell changes';

/**
 * Checks that the events of each entry match its changes:
 * - A command that changes the part of a record visible to watchers emits an event for it.
 * - The record's last event shows its state after the command.
 * - No event refers to a record that did not change, except a key that one batch creates and deletes again, and a cart
 *   that has become an order.
 *
 * The rules follow the state machines' documented guarantees, not the code that emits the events.
 *
 * @throws Violation for a change without an event, or an event without a change
 */
export function checkEventsMatchChanges(history: HistoryWithEvents, machine: string): void {
  for (const index of history.entries.keys()) {
    const events = history.eventsOf(index).filter((event) => event.machine === machine);
    const changes = history.changesOf(index);
    if (changes.length > 0 || events.length > 0) check(index, machine, changes, events);
  }
}

function check(
  index: Index,
  machine: string,
  changes: readonly Changed[],
  events: readonly StoreEvent[],
): void {
  const last = new Map(events.map((event) => [event.key, event]));
  for (const change of changes) {
    const watched = WATCHED[machine]?.find(({ prefix }) => change.key.startsWith(prefix));
    if (watched === undefined) continue;
    const key = watched.eventKey(change.key.slice(watched.prefix.length), change.after ?? change.before);
    const event = last.get(key);
    last.delete(key);
    const where = (): string => `entry ${index} of ${machine}, ${key}`;
    const [before, after] = [change.before, change.after].map((record) =>
      record === undefined ? undefined : watched.visible(record),
    );
    if (event === undefined) {
      claim(deepEqual(before, after), NAME, () => `${where()}: it changed without an event`);
      continue;
    }
    const isGone = DELETION_KINDS.includes(event.kind);
    claim(isGone === (after === undefined), NAME, () => `${where()}: its last event is ${event.kind}`);
    claim(
      isGone || deepEqual(watched.recordIn?.(event.value) ?? event.value, after),
      NAME,
      () =>
        `${where()}: its event contains ${JSON.stringify(event.value)}, but it is ${JSON.stringify(after)}`,
    );
  }
  for (const [key, { kind }] of last) {
    const first = events.find((event) => event.key === key);
    const isTransient =
      kind === 'delete' && first?.kind === 'put' && (first.value as KvPutEvent).version === 1;
    // A timer can change a cart that the entry's command then turns into an order, whose events have another key.
    const hasBecomeOrder =
      kind === 'cart-changed' && events.some((event) => event.key === key.replace('cart/', 'order/'));
    claim(
      isTransient || hasBecomeOrder,
      NAME,
      () => `entry ${index} of ${machine}, ${key}: it has an event, but did not change`,
    );
  }
}

function withoutTtl({ life: _, ...record }: KvRecord): KvRecord {
  return record;
}

/** Describes shop records whose event keys consist of kind and id, such as `user/7`. */
function identified(space: string, what: string): WatchedRecords {
  return {
    prefix: `shop/${space}/`,
    eventKey: (_, record) => {
      const { [`${what}Id`]: id, state } = record as Identified;
      return `${state === 'cart' ? state : what}/${String(id)}`;
    },
    visible: (record) => {
      const { passwordHash: _, passwordIndex: __, ...visible } = record as Identified;
      return visible;
    },
  };
}

function sessionIn(record: unknown): Identified {
  return (record as { readonly session: Identified }).session;
}
