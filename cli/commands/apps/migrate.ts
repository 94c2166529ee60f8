import type { Command } from 'commander';
import type { DefinedMigration } from '../../../src/client/collection/migrations/define-migration.ts';
import type { MigrationReport } from '../../../src/client/collection/migrations/migrate.ts';
import { ownValue, toJson } from '../../../src/client/collection/plain-objects.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { toTypedJson } from '../../../src/lib/codec/typed-json.ts';
import { importModule } from '../../../src/lib/files/import-module.ts';
import { plural } from '../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags } from '../../connection/data-command.ts';
import { checkDryRun } from '../../connection/run-change.ts';
import { badUsage } from '../../output/failure.ts';
import { note, print, printJson, printTable } from '../../output/output.ts';
import { printable } from '../../output/printable.ts';
import { onCollection } from './collection/on-collection.ts';
import { startProgress } from './collection/progress.ts';
import { MigratedDocuments } from './migrated-documents.ts';

type MigrateFlags = DataFlags & { readonly dryRun?: boolean };

const HELP = `
The file is a module whose default export is a list of the results of defineMigration. The command runs the pending ones in
that order, and changes each document exactly once. After an interruption, run it again. Several may run at the same time.

A refused document does not stop the others, but later migrations do not start. The next run retries only those documents.`;

/** Adds `kvorum migrate`. */
export function addMigrateCommand(parent: Command): void {
  const command = dataCommand(parent, 'migrate <file>', 'Run the pending migrations of collections', [
    'npx kvorum migrate migrations.js --dry-run',
    'npx kvorum migrate migrations.js',
  ])
    .option('--dry-run', 'only validate and count the changes, and show a few')
    .addHelpText('after', HELP);
  onCollection(command, migrateFile);
}

async function migrateFile(cli: CliContext, file: string, flags: MigrateFlags): Promise<void> {
  const { client, signal } = cli;
  const exported: unknown = Reflect.get(await importModule(file), 'default');
  // TypeScript compiles a default export to a field of that name in CommonJS.
  const migrations = ownValue(exported, 'default') ?? exported;
  if (!Array.isArray(migrations)) throw badUsage(`${file} needs a list of migrations as its default export`);
  const progress = startProgress(flags);
  const reports: MigrationReport[] = [];
  const onProgress = (report: MigrationReport): void => {
    const { name, state, changed, refused, documents } = report;
    if (state === 'running')
      progress(`${name}: ${changed + refused} of ${documents} documents, ${refused} refused`);
    else reports.push(report);
  };
  const migrated = new MigratedDocuments();
  try {
    await client.migrate(migrations as DefinedMigration[], {
      signal,
      dryRun: flags.dryRun,
      onProgress,
      onChecked: migrated.add,
    });
  } catch (error) {
    const failed = reports.find(({ state }) => state === 'failed');
    if (failed === undefined) throw error;
    printReports(reports, flags);
    // The reports above already list the documents, so the message only counts them.
    const message = `the migration ${failed.name} cannot change ${plural(failed.refused, 'document')}`;
    throw new StoreError('MIGRATION_FAILED', message, { outcome: (error as StoreError).outcome });
  }
  await checkDryRun(cli, flags, (target) => migrated.checkUniqueIndexes(target));
  printReports(reports, flags);
}

function printReports(migrations: readonly MigrationReport[], { json, dryRun = false }: MigrateFlags): void {
  if (json === true) {
    const withoutValues = migrations.map(({ samples, ...report }) => ({
      ...report,
      ...(samples && { samples: samples.map(({ key }) => ({ key, action: 'change' })) }),
    }));
    return printJson({ dryRun, migrations: toJson(withoutValues) });
  }
  printTable(
    ['MIGRATION', 'COLLECTION', 'STATE', 'CHANGED', 'REFUSED'],
    migrations.map(({ name, collection, state, changed, refused }) => [
      name,
      collection,
      state,
      `${changed}`,
      `${refused}`,
    ]),
  );
  for (const { collection, samples = [] } of migrations)
    for (const { key, before, after } of samples) {
      print(`\n${collection} ${formatValue(key)}`);
      print(`  before  ${formatValue(before)}`);
      print(`  after   ${formatValue(after)}`);
    }
  const refusals = migrations.at(-1)?.refusals ?? [];
  if (refusals.length > 0) {
    print('');
    printTable(
      ['REFUSED KEY', 'REASON'],
      refusals.map(({ key, message }) => [JSON.stringify(key), message]),
    );
  }
  if (dryRun) note('This was a dry run: nothing was changed.');
}

function formatValue(value: unknown): string {
  return printable(toTypedJson(value));
}
