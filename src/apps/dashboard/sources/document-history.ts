import type { LiveChange } from '../../../client/collection/live/live-change.ts';
import type { PlainObject } from '../../../client/collection/plain-objects.ts';
import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
import { numberedDiff } from '../../../lib/diff/numbered-diff.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { DocumentRevision } from './collections-data.ts';
import type { OpenCollection } from './documents-page.ts';

const CHANGES_MAX = 20;
/** Maximum number of lines that describe one change. */
const LINES_MAX = 20;

/** Collects the changes of one document, from the start of the retained history until the signal aborts. */
export class DocumentHistory {
  #document: PlainObject | undefined;
  /** The latest changes, newest first. */
  changes: readonly DocumentRevision[] = [];
  /** Why the changes are incomplete; empty if they are not. */
  problem = '';

  constructor(open: OpenCollection, key: DocumentKey, signal: AbortSignal) {
    void this.#follow(open, key, signal);
  }

  async #follow(
    { collection, status }: OpenCollection,
    key: DocumentKey,
    signal: AbortSignal,
  ): Promise<void> {
    for (let afterRevision: number | undefined = 0; afterRevision !== undefined;) {
      try {
        for await (const change of collection.watch(status.key, { equal: [key], afterRevision, signal }))
          this.#add(change);
        return;
      } catch (error) {
        const compacted: number | undefined =
          error instanceof StoreError ? error.compactedRevision : undefined;
        afterRevision = compacted !== undefined && compacted > afterRevision ? compacted : undefined;
        if (afterRevision === undefined) this.problem = truncateNote(errorMessage(error));
        this.#document = undefined;
      }
    }
  }

  #add({ kind, revision, document }: LiveChange<PlainObject>): void {
    if (kind === 'ready') return;
    const { rows, omitted, ...counts } = numberedDiff(textOf(this.#document), textOf(document));
    const shown = rows
      .slice(0, LINES_MAX)
      .map((row) =>
        row === 'gap' ? row : { ...row, parts: row.parts.map((line) => `${truncateNote(line)}\n`) },
      );
    const changed =
      this.#document === undefined ? 'changed from a value that is no longer retained' : 'changed';
    const change = {
      revision,
      text: { enter: 'created', change: changed, leave: 'deleted or expired' }[kind],
      diff: { ...counts, rows: shown, omitted: omitted + rows.length - shown.length },
    };
    this.#document = document;
    this.changes = [change, ...this.changes].slice(0, CHANGES_MAX);
  }
}

function textOf(document: PlainObject = {}): string {
  return Object.entries(document)
    .map(([name, value]) => `${name}: ${toTypedJson(value)}\n`)
    .join('');
}
