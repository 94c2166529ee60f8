import type { SeenEvent } from '../workloads/watchers.ts';
import { allEvents, eventIdOf } from './all-events.ts';
import type { Evidence } from './evidence.ts';

/**
 * Checks that all watches saw the same events, each event once and in order. The last event of each key must
 * match its final state.
 */
export function checkWatches(evidence: Evidence): readonly string[] {
  const { watches, final } = evidence;
  const wrong: string[] = [];
  const eventsById = new Map<string, SeenEvent>();
  for (const event of watches.flat().flatMap(({ events }) => events)) {
    const known = eventsById.get(eventIdOf(event));
    if (known !== undefined && !equal(known, event))
      wrong.push(`two watches differ: ${describeEvent(known)}, ${describeEvent(event)}`);
    eventsById.set(eventIdOf(event), event);
  }
  // The sort is stable, so events of the same revision keep their order.
  const all = [...eventsById.values()].toSorted((a, b) => a.revision - b.revision);
  const last = all.at(-1)?.revision ?? 0;
  for (const [at, runs] of watches.entries()) {
    for (const [number, { fromRevision, events }] of runs.entries()) {
      // If another run follows this one, the events between them were compacted, and the watch was notified of that.
      const end = number === runs.length - 1 ? last : (events.at(-1)?.revision ?? 0);
      const due = all.filter(({ revision }) => revision >= fromRevision && revision <= end);
      const first = due.findIndex((event, position) => !isSame(events[position], event));
      if (first >= 0)
        wrong.push(
          `watch ${at} saw ${describeEvent(events[first])} where ${describeEvent(due[first])} was due`,
        );
      else if (events.length > due.length)
        wrong.push(`watch ${at} saw ${describeEvent(events[due.length])} once more`);
    }
  }
  if (allEvents(evidence) === undefined) return wrong;
  return [...wrong, ...checkVersions(all), ...checkEnd(all, final.keys)];
}

/** Checks that the versions of each key have no gap. This detects an event that no watch saw. */
function checkVersions(all: readonly SeenEvent[]): readonly string[] {
  const wrong: string[] = [];
  const versions = new Map<string, number>();
  for (const event of all) {
    const before = versions.get(event.key);
    const due = (before ?? 0) + 1;
    if (event.kind === 'put' && event.version !== due && before !== undefined)
      wrong.push(`${describeEvent(event)} is version ${event.version} of its key, where ${due} was due`);
    versions.set(event.key, event.kind === 'put' ? event.version : 0);
  }
  return wrong;
}

function checkEnd(all: readonly SeenEvent[], keys: Evidence['final']['keys']): readonly string[] {
  const stands = new Map(all.map((event) => [event.key, event]));
  const wrong: string[] = [];
  for (const event of stands.values()) {
    const found = keys.get(event.key)?.modRevision;
    const due = event.kind === 'put' ? event.revision : undefined;
    if (found !== due)
      wrong.push(
        `the last that was seen of a key is ${describeEvent(event)}, but it stands at revision ${found}`,
      );
  }
  for (const [key, { modRevision }] of keys)
    if (!stands.has(key)) wrong.push(`${key} stands at revision ${modRevision}, and no watch saw it`);
  return wrong;
}

function equal(a: SeenEvent, b: SeenEvent): boolean {
  return a.kind === b.kind && a.key === b.key && a.version === b.version && a.text === b.text;
}

function isSame(a: SeenEvent | undefined, b: SeenEvent): boolean {
  return a !== undefined && eventIdOf(a) === eventIdOf(b);
}

function describeEvent(event: SeenEvent | undefined): string {
  return event === undefined ? 'nothing' : `${event.kind} ${event.key} at revision ${event.revision}`;
}
