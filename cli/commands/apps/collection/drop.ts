import type { Command } from 'commander';
import { describeIndex } from '../../../../src/client/collection/collection-errors.ts';
import type { CollectionStatus } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { sizeText } from '../../../../src/lib/text/size.ts';
import { dataCommand, type DataFlags } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmationPrompt, type ConfirmFlags } from '../../../input/confirm.ts';
import { printDone } from '../../../output/output.ts';
import { noCollection, noIndex, onCollection, statusOf } from './on-collection.ts';

interface DropFlags extends DataFlags, ConfirmFlags {
  readonly index?: string;
}

const HELP = `
Dropping needs the permission --own on the collection. Its migration ledger is dropped too if you may read it, and its quota stays.
A deployment that still defines the collection or the index creates it again, so stop or update such deployments first.`;

/** Adds `kvorum collection drop`. */
export function addDropCommand(parent: Command): void {
  const summary = 'Delete a collection with all its documents, or one index';
  const command = dataCommand(parent, 'drop <collection>', summary, [
    'npx kvorum collection drop tickets --index byEmail',
    'npx kvorum collection drop tickets',
  ])
    .option('--index <name>', 'drop only this index, and keep the documents')
    .addHelpText('after', HELP);
  addConfirmFlags(command);
  onCollection(command, async (cli, name: string, flags: DropFlags) => {
    const { index } = flags;
    await runChange(cli, flags, {
      look: async () => lossOf(await statusOf(cli, name), index),
      change: async ({ client: { collections }, call }) => {
        if (index === undefined) {
          if (!(await collections.drop(name, call))) throw noCollection(name);
        } else if (!(await collections.dropIndex(name, index, call)))
          throw missingIndex(await statusOf(cli, name), index);
      },
      report: () =>
        index === undefined
          ? printDone(flags, { collection: name }, `dropped the collection ${name}`)
          : printDone(flags, { collection: name, index }, `dropped the index ${index} of ${name}`),
    });
  });
}

function lossOf(status: CollectionStatus, index: string | undefined): ConfirmationPrompt {
  const { name, documents, bytes, indexes } = status;
  const gone = indexes
    .filter((each) => index === undefined || each.name === index)
    .map((each) => `the index ${each.name}, ${describeIndex(each)}`);
  if (index === undefined) {
    const size = `${plural(documents, 'document')} (${sizeText(bytes)})`;
    return { question: `Drop the collection ${name}?`, gone: [size, ...gone] };
  }
  if (gone.length === 0) throw missingIndex(status, index);
  return { question: `Drop this index of ${name}?`, gone };
}

function missingIndex({ name, indexes }: CollectionStatus, index: string): Error {
  const names = indexes.map((each) => each.name);
  return noIndex(name, index, names);
}
