import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import type { WatchTarget } from '../../../lib/base/key-selection.ts';
import { deepEqual } from '../deep-equal.ts';
import { claim } from '../violation.ts';

export interface WatchRecord {
  readonly name: string;
  readonly selection: WatchTarget;
  readonly fromRevision: Revision;
  /** The watch must have received every selected event up to this revision. */
  readonly toRevision: Revision;
  readonly events: readonly StoreEvent[];
}

const NAME = 'watch';

/**
 * Checks that a watch received every selected event between its first and last revision, exactly once and in order,
 * regardless of which nodes served it.
 *
 * @throws Violation for an event that is missing, duplicated, out of order, altered or not selected
 */
export function checkWatch(watch: WatchRecord, expected: readonly StoreEvent[]): void {
  const { name, selection, fromRevision, toRevision, events } = watch;
  const due = expected.filter(
    (event) => event.revision >= fromRevision && event.revision <= toRevision && selects(selection, event),
  );
  for (let at = 0; at < Math.max(due.length, events.length); at++) {
    claim(
      deepEqual(due[at], events[at]),
      NAME,
      () =>
        `${name} saw ${describeEvent(events[at])} where ${describeEvent(due[at])} was due (from ${fromRevision} to ${toRevision})`,
    );
  }
}

function selects({ machine, key, prefix }: WatchTarget, event: StoreEvent): boolean {
  if (event.machine !== machine) return false;
  return prefix ? event.key.startsWith(key) : event.key === key;
}

function describeEvent(event: StoreEvent | undefined): string {
  return event === undefined ? 'nothing' : `revision ${event.revision} (${event.kind} ${event.key})`;
}
