import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import type { EtcdSource } from '../../../../src/apps/etcd/import/etcd-source.ts';
import { EtcdFollower } from '../../../../src/apps/etcd/import/follow-etcd.ts';
import { importEtcd } from '../../../../src/apps/etcd/import/import-etcd.ts';
import { ImportedLeases } from '../../../../src/apps/etcd/import/imported-leases.ts';
import { KeyWriter } from '../../../../src/apps/etcd/import/key-writer.ts';
import { readDump } from '../../../../src/apps/etcd/import/read-dump.ts';
import { isDatabase, readSnapshot } from '../../../../src/apps/etcd/import/read-snapshot.ts';
import { type EtcdAccess, EtcdRefusal, RunningEtcd } from '../../../../src/apps/etcd/import/running-etcd.ts';
import { clusterIdOf } from '../../../../src/apps/etcd/server/node-view.ts';
import { deletedRanges } from '../../../../src/client/kv/read-range.ts';
import { KEY_BYTES_MAX } from '../../../../src/core/machine/store/keys/kv-limits.ts';
import { errorMessage, StoreError } from '../../../../src/lib/base/errors.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import {
  addConfirmFlags,
  type ConfirmFlags,
  isConfirmed,
  type ConfirmationPrompt,
} from '../../../input/confirm.ts';
import { type EncodingFlag, encodingOption } from '../../../input/encoding-option.ts';
import { readText } from '../../../input/read-text.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { note, printDone, printWarning, shorten, toWord } from '../../../output/output.ts';
import { checkLargestValue, type ImportedValue } from '../../../shared/transfer/check-largest-value.ts';
import { wrongSource } from '../../../shared/transfer/wrong-source.ts';

interface ImportFlags extends DataFlags, ConfirmFlags, EncodingFlag {
  readonly follow?: boolean;
  readonly keep?: boolean;
  readonly continue?: boolean;
  readonly etcdCa?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
}

const PROGRESS_INTERVAL_MS = 2_000;
const REFUSED_SHOWN = 10;
const KEY_LENGTH_SHOWN = 100;
const ONLY_FOR_JSON = '--encoding applies only to a JSON file';
const CONTINUE_ADVICE = 'To import the rest, add --continue.';

const HELP = `
The source is a file from \`etcdctl snapshot save\` or \`etcdctl get -w json\`, the data directory of a stopped member, or the address of a
running etcd. If a part cannot be imported, such as etcd's users, nothing is, unless --continue is given.
With --follow, later changes are imported too: stop the applications that write to etcd, wait until no changes are
pending, press Ctrl-C, and start the applications with the new address. Leases keep their ids, and are renewed meanwhile.
Keys keep their revisions if the cluster has no user keys. After an interruption, run the same command again.`;

/** Adds `kvorum etcd import`, which imports keys and leases from etcd. */
export function addEtcdImportCommand(parent: Command): void {
  const command = dataCommand(parent, 'import <source>', 'Import keys and leases from etcd', [
    'npx kvorum etcd import snapshot.db',
    'npx kvorum etcd import http://10.0.0.1:2379 --follow',
  ])
    .option('--follow', 'keep importing new changes until Ctrl-C')
    .option('--keep', 'do not overwrite existing keys')
    .option('--continue', 'skip what cannot be imported')
    .addOption(encodingOption())
    .option('--etcd-ca <file>', "CA that signed etcd's certificates")
    .option('--etcd-cert <file>', 'client certificate for etcd')
    .option('--etcd-key <file>', 'private key of that certificate')
    .option('--etcd-user <name:password>', 'etcd user and password')
    .addHelpText('after', HELP);
  addConfirmFlags(command);
  onCluster(command, async (cli, source: string, flags: ImportFlags) => {
    const isRunning = /^https?:\/\//.test(source);
    if (flags.follow === true && !isRunning)
      throw badUsage('--follow needs a running etcd: give its address, such as http://10.0.0.1:2379');
    if (flags.follow === true && flags.keep === true)
      throw badUsage('--follow overwrites keys that change in etcd, so it cannot be used with --keep');
    if (flags.encoding !== undefined && isRunning) throw badUsage(ONLY_FOR_JSON);
    try {
      if (isRunning) await importFrom(cli, await openSourceEtcd(cli, accessOf(source, flags)), flags);
      else await importFile(cli, source, flags);
    } catch (error) {
      throw error instanceof EtcdRefusal ? badUsage(`etcd rejected the request: ${error.message}`) : error;
    }
  });
}

/** Connects to the source etcd. Rejects this cluster itself, because importing its own changes would loop forever. */
async function openSourceEtcd({ client, call }: CliContext, access: EtcdAccess): Promise<RunningEtcd> {
  const etcd = await RunningEtcd.open(access);
  const nodes = await client.statusAll(call);
  if (
    nodes.some(
      (node) => 'status' in node && node.status && clusterIdOf(node.status.clusterId) === etcd.clusterId,
    )
  )
    throw badUsage(`${access.url} is this cluster itself: name the etcd to migrate from`);
  return etcd;
}

function accessOf(url: string, { etcdCa, etcdCert, etcdKey, etcdUser }: ImportFlags): EtcdAccess {
  const [name = '', ...password] = (etcdUser ?? '').split(':');
  return {
    url,
    tls: {
      ...(etcdCa !== undefined && { ca: readFileSync(etcdCa) }),
      ...(etcdCert !== undefined && { cert: readFileSync(etcdCert) }),
      ...(etcdKey !== undefined && { key: readFileSync(etcdKey) }),
    },
    ...(name !== '' && { login: [name, password.join(':')] as const }),
  };
}

/** Returns the confirmation prompt about overwriting keys, or undefined if the cluster has no keys. */
async function lossOf({ client, call }: CliContext): Promise<ConfirmationPrompt | undefined> {
  for (const range of deletedRanges({ prefix: '' })) {
    const { entries } = await client.kv.range(range, { ...call, limit: 1, keysOnly: true });
    const [first] = entries;
    if (first === undefined) continue;
    const question = 'The cluster has keys. Overwrite those that also exist in etcd? --keep preserves them.';
    return { question, gone: [`values of keys such as ${first.key}, if etcd has them`] };
  }
  return undefined;
}

async function importFile(cli: CliContext, path: string, flags: ImportFlags): Promise<void> {
  await using source = await openFile(path, flags);
  await importFrom(cli, source, flags);
}

async function openFile(path: string, { encoding }: EncodingFlag): Promise<EtcdSource & AsyncDisposable> {
  let text = '';
  try {
    if (path !== '-' && (await isDatabase(path))) {
      if (encoding !== undefined) throw badUsage(ONLY_FOR_JSON);
      return await readSnapshot(path);
    }
    text = await readText(path, encoding);
    return { ...readDump(text), [Symbol.asyncDispose]: () => Promise.resolve() };
  } catch (error) {
    throw await wrongSource(
      'etcd import',
      path,
      `nothing was imported from ${path}: ${errorMessage(error)}`,
      text,
    );
  }
}

/** Fails before the first write if a part of the source would be skipped. */
async function checkWhole(cli: CliContext, source: EtcdSource): Promise<void> {
  const refuse = (what: string): CommandFailure =>
    new CommandFailure(
      'BAD_USAGE',
      EXIT.badUsage,
      `nothing was imported. It would lack ${what}`,
      CONTINUE_ADVICE,
    );
  if (source.leftOut.length > 0) throw refuse(source.leftOut.join(', '));
  async function* values(): AsyncGenerator<ImportedValue> {
    for await (const { key, value } of source.entries()) {
      const location = shorten(toWord(key), KEY_LENGTH_SHOWN);
      if (key.length === 0 || key.length > KEY_BYTES_MAX)
        throw refuse(`${location}, since a key must have 1 to ${KEY_BYTES_MAX} bytes`);
      yield { key, value, location };
    }
  }
  await checkLargestValue(cli, values(), CONTINUE_ADVICE);
}

async function importFrom(cli: CliContext, source: EtcdSource, flags: ImportFlags): Promise<void> {
  if (flags.continue !== true) await checkWhole(cli, source);
  const writer = await KeyWriter.open(cli.client, source, { isDryRun: flags.dryRun === true });
  const warnings: string[] = [];
  const warn = (message: string): void => {
    warnings.push(message);
    printWarning(message);
  };
  if (writer.obstacle !== undefined)
    warn(
      `the keys get new revisions and versions, because ${writer.obstacle}. Restart every client of etcd: a resumed ` +
        'watch would miss changes, and the order of lock waiters is lost.',
    );
  await checkDryRun(cli, flags, async (target) => {
    using leases = new ImportedLeases(target.client);
    await copy(target, source, { leases, writer: writer.withClient(target.client) }, flags);
  });
  if (!(await isConfirmed(flags, () => (flags.keep === true ? undefined : lossOf(cli))))) return;
  using leases = new ImportedLeases(cli.client);
  const copied = await copy(cli, source, { leases, writer }, flags);
  const etcd = source instanceof RunningEtcd ? source : undefined;
  await leases.check(etcd);
  const revision =
    etcd !== undefined && flags.follow === true
      ? await follow(cli, etcd, { leases, writer }, flags.continue === true ? warn : failIncomplete)
      : source.revision;
  if (writer.renumbered > 0)
    warn(
      `${plural(writer.renumbered, 'change')} got a new mod revision, because this cluster also wrote to the key`,
    );
  const keptRevisions = writer.obstacle === undefined;
  for (const line of copied.refused.slice(0, REFUSED_SHOWN)) note(`skipped: ${line}`);
  if (copied.refused.length > REFUSED_SHOWN) note(`and ${copied.refused.length - REFUSED_SHOWN} more keys`);
  if (copied.refused.length > 0 && flags.continue !== true)
    failIncomplete(`the cluster refused ${plural(copied.refused.length, 'key')}`);
  report(copied, { revision, leftOut: source.leftOut }, { keptRevisions, warnings }, flags);
}

function failIncomplete(cause: string): never {
  const message = `the import is incomplete: ${cause}`;
  throw new CommandFailure('INCOMPLETE', EXIT.conflict, message, 'Run the same command again.', 'applied');
}

type Copied = Awaited<ReturnType<typeof importEtcd>>;

interface Destination {
  readonly leases: ImportedLeases;
  readonly writer: KeyWriter;
}

async function copy(
  { client, signal }: CliContext,
  source: EtcdSource,
  destination: Destination,
  { keep }: ImportFlags,
): Promise<Copied> {
  let done = 0;
  const timer = setInterval(() => note(`${done.toLocaleString('en')} keys so far`), PROGRESS_INTERVAL_MS);
  try {
    return await importEtcd(client, source, {
      ...destination,
      signal,
      keeps: keep === true,
      onKey: () => done++,
    });
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new StoreError('ABORTED', 'the import is incomplete', { advice: 'Run the same command again.' });
  } finally {
    clearInterval(timer);
  }
}

/** Replicates changes from etcd until Ctrl-C. Returns the etcd revision up to which everything has been imported. */
async function follow(
  { signal }: CliContext,
  etcd: RunningEtcd,
  { leases, writer }: Destination,
  warn: (message: string) => void,
): Promise<number> {
  let problem: string | undefined;
  const follower = new EtcdFollower(etcd, writer, leases, (message) => (problem = message));
  note('following etcd: stop the applications that write to it, then press Ctrl-C');
  const timer = setInterval(() => {
    // Report a lost connection, because the user takes silence to mean that the import has caught up.
    if (problem !== undefined) note(`changes may still be pending: ${problem}`);
    else if (follower.pending > 0) note(`${follower.pending} changes are pending`);
    problem = undefined;
  }, PROGRESS_INTERVAL_MS);
  try {
    const warning = await follower.run(signal);
    if (warning !== undefined) warn(warning);
    return follower.revision;
  } finally {
    clearInterval(timer);
  }
}

function report(
  { keys, kept, leases, refused }: Copied,
  { revision, leftOut }: Pick<EtcdSource, 'revision' | 'leftOut'>,
  more: { readonly keptRevisions: boolean; readonly warnings: readonly string[] },
  flags: ImportFlags,
): void {
  const missing = [
    ...(refused.length === 0 ? [] : [plural(refused.length, 'key')]),
    ...leftOut,
    'earlier revisions',
  ];
  const existed = kept === 0 ? '' : `, ${kept} existed`;
  printDone(
    flags,
    { keys, kept, leases, revision, leftOut: missing, ...more },
    `${plural(keys, 'key')} and ${plural(leases, 'lease')} imported up to etcd revision ${revision}${existed}; skipped: ${missing.join(', ')}`,
  );
}
