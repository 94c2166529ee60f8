import type { Command } from 'commander';
import { addDocumentCommands } from './document-commands.ts';
import { addDropCommand } from './drop.ts';
import { addExportCommand } from './export.ts';
import { addImportCommand } from './import.ts';
import { addListCommands } from './list.ts';
import { addQueryCommands } from './query-commands.ts';
import { addWriteCommands } from './write-commands.ts';

/** Adds `kvorum collection`, the commands for collections of documents. */
export function addCollectionCommand(program: Command): void {
  const collection = program.command('collection').description('Read, write, export and import documents');
  addListCommands(collection);
  addDocumentCommands(collection);
  addWriteCommands(collection);
  addQueryCommands(collection);
  addExportCommand(collection);
  addImportCommand(collection);
  addDropCommand(collection);
}
