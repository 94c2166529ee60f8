import { present } from '../../lib/base/assert.ts';
import type { RecordTree } from './record-tree.ts';
import type { SpaceView } from './space-view.ts';
import type { ReadSpaces } from './spaces.ts';

/** An immutable snapshot of the records of several spaces. */
export class SpacesView implements ReadSpaces {
  readonly #views: ReadonlyMap<string, SpaceView>;

  constructor(tree: RecordTree, names: readonly string[]) {
    this.#views = new Map(names.map((name) => [name, tree.space(name).view()]));
  }

  space(name: string): SpaceView {
    return present(this.#views.get(name), 'a query names the spaces that it reads');
  }

  /** Work that readers have caused, see `SpaceView.work`. */
  get work(): number {
    let work = 0;
    for (const view of this.#views.values()) work += view.work;
    return work;
  }

  /** Approximate size of the old values retained for the views. */
  get heldBytes(): number {
    let bytes = 0;
    for (const view of this.#views.values()) bytes += view.heldBytes;
    return bytes;
  }

  /** Why the views can no longer be read to their end; undefined if they can. */
  get abortReason(): string | undefined {
    return [...this.#views.values()].find(({ abortReason }) => abortReason !== undefined)?.abortReason;
  }

  /** Closes the views, which must not be read afterwards. */
  close(): void {
    for (const view of this.#views.values()) view.close();
  }
}
