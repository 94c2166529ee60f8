import type { DashboardUpdate } from '../dashboard-update.ts';
import { isList, type ListChange, listChange } from '../list-change.ts';
import type { ViewState } from './view-state.ts';

/** Tracks which changes to a view's data one page has not received yet. A slow page gets only the latest state. */
export class ViewFeed {
  readonly #state: ViewState;
  #sent: ViewState['parts'] = {};
  readonly close: () => void;

  /** @param onChange - called when `take` has new changes to return */
  constructor(state: ViewState, onChange: () => void) {
    this.#state = state;
    this.close = state.onChange(onChange);
  }

  get hasChanges(): boolean {
    return this.#state.parts !== this.#sent;
  }

  /** Returns the parts that have changed since the last call. Lists are sent as diffs. */
  take(): Pick<DashboardUpdate, 'parts' | 'lists'> {
    const parts: Record<string, unknown> = {};
    const lists: Record<string, ListChange> = {};
    const before = this.#sent;
    this.#sent = this.#state.parts;
    for (const [name, part] of Object.entries(this.#sent)) {
      const known = before[name];
      if (part === known) continue;
      if (isList(part) && isList(known)) lists[name] = listChange(known, part);
      else parts[name] = part;
    }
    return {
      ...(Object.keys(parts).length > 0 && { parts }),
      ...(Object.keys(lists).length > 0 && { lists }),
    };
  }
}
