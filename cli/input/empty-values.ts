/** Refuses empty flags and operands, which is what a script passes for an unset variable. */

import type { Command } from 'commander';
import { badUsage } from '../output/failure.ts';
import { readWords } from './argument-aliases.ts';

const BOUNDS = ['--gt', '--gte', '--lt', '--lte', '--starts-with', '--starts-with-ignore-case'];
const VALUES = ['--equal', '--or'];

/**
 * The flags and operands of each command that may be empty: stored values, and the prefixes and bounds of reads. An empty
 * value is refused everywhere else, so a new path, name or selector needs no check of its own.
 */
export const MAY_BE_EMPTY: Readonly<Record<string, readonly string[]>> = {
  get: ['key', '--prefix', '--to'],
  ls: ['prefix'],
  put: ['value'],
  watch: ['key', '--prefix', '--to'],
  export: ['--prefix'],
  audit: ['--prefix'],
  'machine dump': ['--prefix', '--after'],
  'collection list': ['--prefix'],
  'collection get': ['document-key', 'more'],
  'collection query': [...VALUES, ...BOUNDS],
  'collection count': [...VALUES, ...BOUNDS],
  'collection watch': [...VALUES, ...BOUNDS],
  'collection update-many': VALUES,
  'collection delete-many': VALUES,
  'collection import': ['--null'],
  'elect lead': ['value'],
  'queue send': ['message'],
  'shop product add': ['--sku'],
  'shop product update': ['--sku'],
  'shop product list': ['--name'],
  // The empty prefix names one quota, that of the whole store.
  'quota set': ['prefix'],
  'quota show': ['prefix'],
  'quota delete': ['prefix'],
  init: ['--names', '--backups'],
  complete: ['line'],
};

/** Flags whose value is free text for people, in every command. */
const FREE_TEXT: readonly string[] = ['--reason', '--label', '--description', '--display-name'];

/** Operands that hold the arguments of another program. */
const PROGRAM_WORDS: readonly string[] = ['command', 'words'];

/**
 * @param path - the full name of the command, such as `backup restore`
 * @throws CommandFailure BAD_USAGE
 */
export function refuseEmptyValues(command: Command, path: string, line: readonly string[]): void {
  const allowed = [...FREE_TEXT, ...PROGRAM_WORDS, ...(MAY_BE_EMPTY[path] ?? [])];
  const { options, registeredArguments: operands, args } = command;
  const flags = readWords(command, line).flatMap(({ flag, typed }) =>
    flag !== undefined && typed.join('=') === `${flag}=` ? flag : [],
  );
  const names = args.flatMap((word, at) =>
    word === '' ? ((operands[at] ?? operands.at(-1))?.name() ?? []) : [],
  );
  const empty = [...flags, ...names].find((name) => !allowed.includes(name));
  if (empty === undefined) return;
  const instead = { '--prefix': '--all', '--to': '--to-end' }[empty];
  const advice = options.some(({ long }) => long === instead)
    ? ` If you mean all those keys, use ${instead}.`
    : '';
  throw badUsage(
    `${flags.includes(empty) ? empty : `the operand <${empty}>`} is empty; is a variable unset?${advice}`,
  );
}
