import { json as readJson } from 'node:stream/consumers';
import type { Command } from 'commander';
import { expectOk } from '../../../src/client/access/request-node.ts';
import { shareText } from '../../../src/client/cluster/cost-table.ts';
import { evaluateCluster, noResponseError } from '../../../src/client/cluster/evaluate-cluster.ts';
import { sizeText } from '../../../src/lib/text/size.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import type { SpaceUsage, UsageKind, UsageRow } from '../../../src/wire/space-usage.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { note, printJson, printTable } from '../../output/output.ts';

/** Time in ms for the measurement, unless `--timeout` is longer. A node measures about a million records per second. */
const MEASURE_MS = 300_000;

/** The name of each kind, and that of its row without a name. */
const KINDS: Readonly<Record<UsageKind, readonly [kind: string, rest: string]>> = {
  keys: ['keys', '(other keys)'],
  'idempotency-records': ['idempotency records', ''],
  history: ['history', '(other changes)'],
  'kept-history': ['kept history', ''],
  collection: ['collection', '(others, and metadata)'],
  queue: ['queue', '(others, results and history)'],
  shop: ['shop', ''],
  machine: ['state machine', ''],
  other: ['other', '(sessions, leases, locks, users)'],
};

const HELP = `
A level of a key ends with / or :. With a prefix, it lists the next level of the keys with that prefix.
Sizes include the keys and their metadata. The history does not count towards the store's limit.

Naming a prefix needs the permission to read it. The permission cluster:audit shows each first level, collection and queue.`;

/** Adds `kvorum usage`, which shows what takes the store's space. */
export function addUsageCommand(parent: Command): void {
  const command = dataCommand(parent, 'usage [prefix]', 'Show what takes the space, largest first', [
    'npx kvorum usage',
    'npx kvorum usage sessions/ --json',
  ]).addHelpText('after', HELP);
  onCluster(command, async (cli, prefix: string | undefined, { json = false }: DataFlags) => {
    const { status, usage } = await readUsage(cli, prefix);
    if (json) return printJson({ nodeId: status.nodeId, ...usage });
    const rows = usage.rows.map((row) => toCells(row, usage.bytes));
    printTable(
      ['SIZE', 'SHARE', 'COUNT', 'KIND', 'NAME'],
      [...rows, [sizeText(usage.bytes), '', '', 'total', '']],
    );
    const { stateBytesUsed: used, stateBytesMax: max } = status.counts;
    if (prefix === undefined && used !== undefined && max !== undefined)
      note(
        `\nWithout the history${status.counts['diskValueBytes'] === undefined ? '' : ' and the values on disk'}, records use ${sizeText(used)} of ${sizeText(max)}.`,
      );
  });
}

/** Asks the leader, or else the node that has applied most. */
async function readUsage(
  { client, call }: CliContext,
  prefix: string | undefined,
): Promise<{ readonly status: NodeStatus; readonly usage: SpaceUsage }> {
  const reports = await client.statusAll(call);
  const [node] = reports
    .filter((report) => 'status' in report)
    .sort(({ status: one }, { status: other }) => rankOf(other) - rankOf(one));
  if (node === undefined) throw noResponseError(evaluateCluster({ reports }));
  const path = prefix === undefined ? '/usage' : `/usage?${new URLSearchParams({ prefix }).toString()}`;
  const signal = AbortSignal.any([call.signal, AbortSignal.timeout(Math.max(call.timeoutMs, MEASURE_MS))]);
  const { endpoint, status } = node;
  const response = await client.requestNode(endpoint, { method: 'GET', path, signal, member: status.nodeId });
  return { status, usage: (await readJson(await expectOk(response))) as SpaceUsage };
}

function rankOf({ role, revision }: NodeStatus): number {
  return role === 'leader' ? Number.MAX_SAFE_INTEGER : revision;
}

function toCells({ kind, name, bytes, count }: UsageRow, totalBytes: number): readonly string[] {
  const [kindText, rest] = KINDS[kind];
  return [
    sizeText(bytes),
    shareText(bytes / totalBytes),
    count?.toLocaleString('en') ?? '',
    kindText,
    name ?? rest,
  ];
}
