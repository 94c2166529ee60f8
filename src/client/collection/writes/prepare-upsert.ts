import type { CollectionChannel, PreparedWrite, UpsertOptions } from '../collection-channel.ts';
import type { Upsert } from '../definition/document-shape.ts';

/**
 * Returns the write of an upsert that does not read, and whether a read must or should take its place.
 *
 * @throws StoreError BAD_REQUEST, KEY_INVALID, VALUE_TOO_LARGE
 */
export function prepareUpsert(
  channel: CollectionChannel,
  input: unknown,
  options: UpsertOptions,
): { readonly blind: PreparedWrite; readonly reading: Upsert['reading'] } {
  const { shape, guard } = channel.defined;
  const ttlMs = options.ttlMs ?? channel.defined.ttlMs;
  if (guard !== undefined) {
    const draft = channel.draft(options.replace === true ? 'replace' : 'merge', shape.parsed(input), ttlMs);
    if (!guard.allowsAnywhere(draft.write.document)) return { blind: draft, reading: 'required' };
  }
  if (options.replace !== true) {
    const { checked, reading } = channel.forInput(input, () => shape.upsert(input));
    return { blind: channel.prepareChecked('merge', checked, ttlMs), reading };
  }
  try {
    return { blind: channel.prepare('replace', input, ttlMs), reading: 'needless' };
  } catch (error) {
    // The caller may be passing back the fields of a newer deployment, which only the stored document shows.
    if (shape.unknownPaths(input).length === 0) throw error;
    return { blind: channel.prepareChecked('replace', shape.parsed(input), ttlMs), reading: 'required' };
  }
}
