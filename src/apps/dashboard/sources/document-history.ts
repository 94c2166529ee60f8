import type { LiveChange } from '../../../client/collection/live/live-change.ts';
import type { PlainObject } from '../../../client/collection/plain-objects.ts';
import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { toTypedJson } from '../../../lib/codec/typed-json.ts';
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
    const before = linesOf(this.#document);
    const after = linesOf(document);
    const lines = [
      ...[...before].filter((line) => !after.has(line)).map((line) => `- ${truncateNote(line)}`),
      ...[...after].filter((line) => !before.has(line)).map((line) => `+ ${truncateNote(line)}`),
    ];
    const changed =
      this.#document === undefined ? 'changed from a value that is no longer retained' : 'changed';
    const change = {
      revision,
      text: { enter: 'created', change: changed, leave: 'deleted or expired' }[kind],
      lines: lines.slice(0, LINES_MAX),
      more: Math.max(0, lines.length - LINES_MAX),
    };
    this.#document = document;
    this.changes = [change, ...this.changes].slice(0, CHANGES_MAX);
  }
}

function linesOf(document: PlainObject = {}): ReadonlySet<string> {
  return new Set(Object.entries(document).map(([name, value]) => `${name}: ${toTypedJson(value)}`));
}
