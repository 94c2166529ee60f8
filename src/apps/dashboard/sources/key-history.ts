import { toBinary } from '../../../client/bytes.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import type { KeyValue, KvEvent } from '../../../client/kv/key-value.ts';
import {
  findRule,
  hasSecretStamp,
  SECRET_MASK,
} from '../../../core/machine/store/secrets/secret-requests.ts';
import { unlessCode } from '../../../lib/base/unless-code.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { textOrSize } from '../../../lib/diff/diff-values.ts';
import { markChangedWords } from '../../../lib/diff/mark-changed-words.ts';
import { numberedDiff } from '../../../lib/diff/numbered-diff.ts';
import { plural } from '../../../lib/text/plural.ts';
import type { KeyChange, KeyComparison, KeyHistory, KeyVersion } from './keys-data.ts';
import { shownSecret, shownValue, VALUE_BYTES_MAX } from './shown-value.ts';
import type { SourceContext } from './view-source.ts';

/** The history of a protected key may have plaintext from before its protection, which a page must not show. */
interface HistoryContext extends SourceContext {
  readonly isProtected?: boolean;
}

/** Maximum number of changes of a key sent to a page. */
const CHANGES_MAX = 20;
/** Maximum bytes of each value in the list of changes. */
const LISTED_BYTES_MAX = 200;

/**
 * Returns a function that reads the history of a key, and reuses it until the key or its oldest revision changes. The parameter `before` selects
 * older changes, and `revision` opens a version, which is compared with `against` or else with the latest one. The
 * latest version is compared with the one before it.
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
    const isKept = unlessCode(client.past.keptFloor(key, call), 'BAD_REQUEST').then(
      (floor) => floor !== undefined,
    );
    const lacksRule = (await ifAllowed(isKept)) === false;
    if (known?.latest === latest && known.oldestRevision === oldestRevision) return { ...known, lacksRule };
    const isProtected = findRule(await client.secrets.rules(call), toBinary(key)) !== undefined;
    const changes = await readChanges({ ...context, isProtected }, key, CHANGES_MAX + 1, before);
    const isOpen = revision !== undefined && latest > 0;
    const chosen = [against, latest].find((each) => each !== undefined && each !== revision);
    const other = chosen ?? (await previousRevision(context, key, latest, oldestRevision));
    known = {
      latest,
      changes: changes.slice(0, CHANGES_MAX),
      hasOlder: changes.length > CHANGES_MAX,
      oldestRevision,
      lacksRule,
      opened:
        isOpen && (await readVersion({ ...context, isProtected }, key, entry, { revision, against: other })),
    };
    return known;
  };
}

/** Returns the change before a key's latest one, or else the revision before its creation; undefined if neither can be read. */
async function previousRevision(
  context: SourceContext,
  key: Uint8Array,
  latest: number,
  oldestRevision: number,
): Promise<number | undefined> {
  const [previous] = await readChanges(context, key, 1, latest);
  return previous?.revision ?? (latest > Math.max(1, oldestRevision) ? latest - 1 : undefined);
}

function parseRevision(text: string | null): number | undefined {
  return /^[1-9]\d{0,14}$/.test(text ?? '') ? Number(text) : undefined;
}

async function readChanges(
  { client, signal, isProtected = false }: HistoryContext,
  key: Uint8Array,
  count: number,
  before?: number,
): Promise<readonly KeyChange[]> {
  const changes: KeyChange[] = [];
  const options = { pageSize: count, consistency: 'stale', signal, ...withoutUndefined({ before }) } as const;
  for await (const event of client.past.history(key, options))
    if (changes.push(changeOf(event, isProtected ? shownSecret : shownValue)) === count) break;
  return changes;
}

function changeOf({ revision, expired, value, author }: KvEvent, show: typeof shownValue): KeyChange {
  const signed = {
    revision,
    ...(author && { atMs: author.wallMs, user: author.user }),
    ...withoutUndefined({ message: author?.message }),
  };
  if (value === undefined) return { ...signed, kind: expired ? 'expired' : 'deleted' };
  return { ...signed, kind: 'put', value: show(value, LISTED_BYTES_MAX) };
}

/** @param against - the revision to compare with; undefined if there is none */
async function readVersion(
  { client, signal, isProtected = false }: HistoryContext,
  key: Uint8Array,
  current: KeyValue | undefined,
  { revision, against }: { readonly revision: number; readonly against: number | undefined },
): Promise<KeyVersion | 'unreadable'> {
  const read = (at: number): Promise<KeyValue | undefined> =>
    client.kv.get(key, { signal, consistency: 'stale', revision: at });
  const reads = Promise.all([read(revision), against === undefined ? undefined : read(against)]);
  const found = await unlessCode(reads, 'REVISION_COMPACTED', 'REVISION_FUTURE');
  if (found === undefined) return 'unreadable';
  const [entry, other] = found;
  const restore = compare(current, entry, { isProtected });
  // This is the rule by which `past.rollback` refuses.
  const expires =
    restore.effect === 'none'
      ? current?.expires === true && entry?.expires === false
      : current?.expires === true || entry?.expires === true;
  return {
    revision,
    value: entry !== undefined && (isProtected ? shownSecret : shownValue)(entry.value, VALUE_BYTES_MAX),
    compared: against !== undefined && { against, ...compare(other, entry, { isProtected }) },
    restore: expires ? 'expires' : restore,
  };
}

function compare(
  before: KeyValue | undefined,
  after: KeyValue | undefined,
  protection: Pick<HistoryContext, 'isProtected'>,
): KeyComparison {
  const diff = markChangedWords(numberedDiff(textOf(before, protection), textOf(after, protection)));
  if (before === undefined) return { effect: after === undefined ? 'none' : 'create', diff };
  if (after === undefined) return { effect: 'delete', diff };
  return { effect: Buffer.compare(before.value, after.value) === 0 ? 'none' : 'change', diff };
}

/** The revision tells two binary values of one size apart. */
function textOf(entry: KeyValue | undefined, { isProtected }: Pick<HistoryContext, 'isProtected'>): string {
  if (entry === undefined) return '';
  if (isProtected === true || hasSecretStamp(entry.value))
    return `${SECRET_MASK} from revision ${entry.modRevision}\n`;
  const text = textOrSize(entry.value);
  return typeof text === 'string'
    ? text
    : `(${plural(entry.value.length, 'byte')} of binary data, from revision ${entry.modRevision})\n`;
}
