import { markChangedWords } from '../../../lib/diff/mark-changed-words.ts';
import { numberedDiff } from '../../../lib/diff/numbered-diff.ts';
import { DEFAULT_DOCUMENT } from '../../shared/default-document.ts';
import type { ConfigurationData, SettingsDiff } from './configuration-data.ts';
import { polled, type SourceContext, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 1_000;

/**
 * Polls the revisions of the gateway configuration. The `revision` parameter selects the revision to diff.
 * It is compared with its predecessor, or with the live revision if the `against` parameter is `live`.
 */
export const followConfiguration: ViewSource = (context) => {
  let last: SettingsDiff | false = false;
  return polled(POLL_INTERVAL_MS, async ({ client, query, signal }): Promise<ConfigurationData> => {
    const revisions = await client.gateway.history({ signal, consistency: 'stale' });
    const requested = query.get('revision');
    const position =
      requested === null ? 0 : revisions.findIndex(({ revision }) => String(revision) === requested);
    const to = revisions[position]?.revision;
    if (to === undefined) return { revisions, diff: false };
    const from = (query.get('against') === 'live' ? revisions[0] : revisions[position + 1])?.revision ?? 0;
    if (last === false || last.from !== from || last.to !== to) last = await diffOf(from, to, context);
    return { revisions, diff: last };
  })(context);
};

async function diffOf(
  from: number,
  to: number,
  { client, guide, signal }: SourceContext,
): Promise<SettingsDiff> {
  const call = { signal, consistency: 'stale' } as const;
  const read = async (revision: number): Promise<string> =>
    (revision === 0 ? undefined : await client.gateway.read({ ...call, revision }))?.document ??
    DEFAULT_DOCUMENT;
  return {
    from,
    to,
    ...markChangedWords(numberedDiff(guide.text(await read(from)), guide.text(await read(to)))),
  };
}
