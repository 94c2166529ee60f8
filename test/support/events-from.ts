import type { StoreEvent } from '../../src/core/machine/framework/command.ts';
import { readEvents } from '../../src/core/machine/store/history/read-events.ts';
import type { ReadSpaces } from '../../src/core/records/spaces.ts';

/** Reads the events of all state machines, like `readEvents`. */
export function eventsFrom(
  spaces: ReadSpaces,
  fromRevision: number,
  bytesMax: number,
): readonly StoreEvent[] {
  return readEvents(spaces, fromRevision, bytesMax).events;
}
