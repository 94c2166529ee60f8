import { dirname } from 'node:path';
import type { Erasure } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { note, print, printJson, printTable, printWarning } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';
import type { ArchiveCopies, BackupCopies, Copies } from './find-copies.ts';
import type { MemberErasure } from './member-erasures.ts';

/** The outcome of an erasure, and what it could not remove. */
export interface ErasureReport extends Copies {
  readonly erasure: Erasure;
  /** Whether every member has purged its files. */
  readonly isDone: boolean;
  readonly members: readonly MemberErasure[];
  /** The prefixes whose history an erasure leaves; undefined if the user may not list them. */
  readonly keptPrefixes: readonly string[] | undefined;
}

type Row = readonly [kind: string, host: string, place: string, what: string];

/** Maximum number of archive files of one directory, and of open orders, that are named one by one. */
const NAMED_MAX = 20;

/** Prints the members, the remaining copies and the next steps. */
export function printErasure(report: ErasureReport, { json = false }: { readonly json?: boolean }): void {
  if (json) return printJson(toJson(report));
  const { members, backups, archives, openOrders = [] } = report;
  printTable(
    ['MEMBER', 'ADDRESS', 'FILES'],
    members.map(({ id, address, state, reason }) => [
      `n${id}`,
      address,
      reason ? `${state}: ${reason}` : state,
    ]),
  );
  const rows = [...backupRows(backups), ...archiveRows(archives)];
  if (rows.length > 0) {
    print('');
    printTable(['STILL IN', 'HOST', 'PLACE', 'FILES'], rows);
  }
  if (openOrders.length > 0) {
    const ids = `${openOrders.slice(0, NAMED_MAX).join(', ')}${openOrders.length > NAMED_MAX ? ', …' : ''}`;
    printWarning(
      `open orders keep the address of a deleted user: ${ids}. Confirm or cancel them, then erase again.`,
    );
  }
  const kept = report.keptPrefixes?.length === 0 ? [] : [describeKept(report.keptPrefixes)];
  for (const line of [...kept, ...describeCopies(report), describeOutcome(report)]) note(printable(line));
}

/** Says which history an erasure leaves, and how to erase that too. */
export function describeKept(prefixes: readonly string[] | undefined): string {
  const names = prefixes?.slice(0, NAMED_MAX).join(', ') ?? 'any kept prefix';
  const more = (prefixes?.length ?? 0) > NAMED_MAX ? ', …' : '';
  return `An erasure leaves the kept history of ${names}${more}. To erase it too, first run \`npx kvorum history keep --prefix PREFIX --revisions 0\`.`;
}

function backupRows(backups: BackupCopies | undefined): readonly Row[] {
  const { before = [], logRanges = [], lost = [] } = backups ?? {};
  return [
    ...before.map(({ host, place, file }): Row => ['backup', host, place, file]),
    ...logRanges.map(({ host, place, files, afterIndex, lastIndex }): Row => [
      'shipped log',
      host,
      place,
      `${files}* with entries ${afterIndex + 1} to ${lastIndex}`,
    ]),
    ...lost.map(({ host, place, file, log }): Row => [
      'lost history',
      host,
      place,
      log === undefined ? file : `${file}* with entries ${log.afterIndex + 1} to ${log.lastIndex}`,
    ]),
  ];
}

function archiveRows(archives: ArchiveCopies | undefined): readonly Row[] {
  const directories = Map.groupBy(archives?.files ?? [], ({ host, path }) => `${host}:${dirname(path)}`);
  return [...directories.values()].flatMap((files): readonly Row[] => {
    const { host, path: first } = present(files[0], 'a group has a file');
    const directory = dirname(first);
    if (files.length > NAMED_MAX)
      return [['archive', host, directory, `${files.length} files; --json lists them`]];
    return files.map(({ path }) => ['archive', host, directory, path.slice(directory.length + 1)]);
  });
}

function describeCopies({ erasure, backups, archives, openOrders }: ErasureReport): readonly string[] {
  const lines = (backups?.plans ?? []).map(({ plan, after }) =>
    after === undefined
      ? `Plan ${plan} has no new full backup yet. Its \`npx kvorum backup run\` takes one, if it is running.`
      : `Plan ${plan} has a new full backup: ${after.file}`,
  );
  if (backups?.plans.length === 0)
    lines.push('There is no backup plan. Take a new backup: npx kvorum backup save FILE');
  if (backups !== undefined && backups.lost.length > 0)
    lines.push('Retention keeps a lost history. Delete it: npx kvorum backup prune PLACE --delete-lost');
  if (backups === undefined) lines.push('Backups are not listed: you may not read cluster:backup.');
  if (archives === undefined || openOrders === undefined)
    lines.push('Archives and open orders are not listed: you may not read the shop.');
  if (archives !== undefined && archives.unlisted > 0)
    lines.push(`The cluster no longer lists its oldest archives: ${plural(archives.unlisted, 'file')}.`);
  return [
    ...lines,
    `Any other backup or export from before ${formatTimestamp(erasure.wallMs)} may hold the data too.`,
  ];
}

function describeOutcome({ erasure, isDone, members }: ErasureReport): string {
  if (isDone) return `The erasure at revision ${erasure.revision} is complete on every member.`;
  const missing = members.filter(({ state }) => state !== 'erased').map(({ id }) => `n${id}`);
  return (
    `The erasure is not complete on ${missing.join(', ')}. A member completes it automatically as soon as it can; ` +
    'check with `npx kvorum erase --status`.'
  );
}

function toJson({
  erasure,
  isDone,
  members,
  backups,
  archives,
  openOrders,
  keptPrefixes,
}: ErasureReport): object {
  return {
    done: isDone,
    revision: erasure.revision,
    index: erasure.index,
    time: formatTimestamp(erasure.wallMs),
    members,
    backups:
      backups?.before.map(({ plan, host, place, file, revision }) => ({
        plan,
        host,
        place,
        file,
        revision,
      })) ?? null,
    shippedLogs:
      backups?.logRanges.map(({ plan, host, place, files, afterIndex, lastIndex }) => {
        return { plan, host, place, files, firstIndex: afterIndex + 1, lastIndex };
      }) ?? null,
    lostHistory:
      backups?.lost.map(({ plan, host, place, file, log }) =>
        log === undefined
          ? { plan, host, place, file }
          : { plan, host, place, files: file, firstIndex: log.afterIndex + 1, lastIndex: log.lastIndex },
      ) ?? null,
    newBackups: backups?.plans.map(({ plan, after }) => ({ plan, file: after?.file ?? null })) ?? null,
    archives: archives?.files.map(({ host, path }) => ({ host, path })) ?? null,
    unlistedArchives: archives?.unlisted ?? null,
    openOrders: openOrders ?? null,
    keptPrefixes: keptPrefixes ?? null,
  };
}
