import type { KeyValue, KvEvent } from '../../../client/kv/key-value.ts';
import { unlessCode } from '../../../lib/base/unless-code.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { diffValues, textOrSize } from '../../../lib/diff/diff-values.ts';
import type { KeyChange, KeyHistory, KeyVersion } from './keys-data.ts';
import { shownValue, VALUE_BYTES_MAX } from './shown-value.ts';
import type { SourceContext } from './view-source.ts';

/** Maximum number of changes of a key sent to a page. */
const CHANGES_MAX = 20;
/** Maximum bytes of each value in the list of changes. */
const LISTED_BYTES_MAX = 200;

/**
 * Returns a function that reads the history of a key, and reuses it until the key or its oldest revision changes. The parameter `before` selects
 * older changes, and `revision` opens a version, which is compared with `against` or else with the latest one.
 */
export function keyHistoryReader(
  context: SourceContext,
  key: Uint8Array,
): (entry: KeyValue | undefined) => Promise<KeyHistory> {
  const { client, query, signal } = context;
  const call = { signal, consistency: 'stale' } as const;
  const [before, revision, against] = ['before', 'revision', 'against'].map((name) =>
    parseRevision(query.get(name)),
  );
  let known: KeyHistory | undefined;
  return async (entry) => {
    const latest = entry?.modRevision ?? (await readChanges(context, key, 1))[0]?.revision ?? 0;
    const oldestRevision = await client.past.oldestRevision(key, call);
    if (known?.latest === latest && known.oldestRevision === oldestRevision) return known;
    const changes = await readChanges(context, key, CHANGES_MAX + 1, before);
    const isOpen = revision !== undefined && latest > 0;
    known = {
      latest,
      changes: changes.slice(0, CHANGES_MAX),
      hasOlder: changes.length > CHANGES_MAX,
      oldestRevision,
      opened: isOpen && (await readVersion(context, key, revision, against ?? latest)),
    };
    return known;
  };
}

function parseRevision(text: string | null): number | undefined {
  return /^[1-9]\d{0,14}$/.test(text ?? '') ? Number(text) : undefined;
}

async function readChanges(
  { client, signal }: SourceContext,
  key: Uint8Array,
  count: number,
  before?: number,
): Promise<readonly KeyChange[]> {
  const changes: KeyChange[] = [];
  const options = { pageSize: count, consistency: 'stale', signal, ...withoutUndefined({ before }) } as const;
  for await (const event of client.past.history(key, options))
    if (changes.push(changeOf(event)) === count) break;
  return changes;
}

function changeOf({ revision, expired, value, author }: KvEvent): KeyChange {
  const signed = { revision, ...(author && { atMs: author.wallMs, user: author.user }) };
  if (value === undefined) return { ...signed, kind: expired ? 'expired' : 'deleted' };
  return { ...signed, kind: 'put', value: shownValue(value, LISTED_BYTES_MAX) };
}

async function readVersion(
  { client, signal }: SourceContext,
  key: Uint8Array,
  revision: number,
  against: number,
): Promise<KeyVersion | 'unreadable'> {
  const call = { signal, consistency: 'stale' } as const;
  const reads = Promise.all([
    client.kv.get(key, { ...call, revision }),
    client.past.diff(key, against, { ...call, to: revision }),
  ]);
  const found = await unlessCode(reads, 'REVISION_COMPACTED', 'REVISION_FUTURE');
  if (found === undefined) return 'unreadable';
  const [entry, { differences }] = found;
  return {
    revision,
    against,
    value: entry !== undefined && shownValue(entry.value, VALUE_BYTES_MAX),
    lines: differences.flatMap(({ before, after }) => diffValues(textOrSize(before), textOrSize(after))),
    isSame: differences.length === 0,
  };
}
