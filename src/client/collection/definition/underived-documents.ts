import { type JsonObject, valueAt } from '../../../core/machine/features/collection/document-json.ts';
import { heldEntries, indexEntries } from '../../../core/machine/features/collection/index-keys.ts';
import { warnOnce } from '../../../lib/process/warn-once.ts';
import type { CallOptions } from '../../options.ts';
import type { CollectionChannel } from '../collection-channel.ts';
import { copyOf, toJson } from '../plain-objects.ts';
import { Pager } from '../queries/pager.ts';
import { pathsOf } from './index-paths.ts';

/** Warns of each index that misses one of the first 100 documents, because that was stored before `derive` had its field. */
export async function warnOfUnderivedDocuments(
  channel: CollectionChannel,
  options: CallOptions,
): Promise<void> {
  const { name, key, indexes, shape } = channel.defined;
  if (!shape.hasDerive || indexes.length === 0) return;
  const { documents } = await channel.page(new Pager(channel.defined, undefined, {}).page, options);
  for (const stored of documents) {
    const derived = (toJson(shape.rederived(shape.read(copyOf(stored)))) ?? stored) as JsonObject;
    const isNew = (path: string): boolean =>
      valueAt(stored, path) === undefined && (valueAt(derived, path) ?? null) !== null;
    for (const index of indexes) {
      const path = pathsOf(index).find(isNew);
      if (path === undefined || heldEntries(indexEntries(index, derived)).length === 0) continue;
      const subject = `the index ${index.name} of ${JSON.stringify(name)}`;
      const message = `${subject} misses documents such as ${JSON.stringify(stored[key])}, which do not store ${path} yet: run a migration without a function`;
      warnOnce(message, { code: 'KVORUM_INDEX_INCOMPLETE', subject });
    }
  }
}
