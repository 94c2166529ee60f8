import type { Command } from 'commander';
import { editDistance } from '../../src/lib/base/nearest-word.ts';

/** What destroys or interrupts something, besides the commands that ask for confirmation. */
const DESTRUCTIVE: ReadonlySet<string> = new Set([
  ...'put set update kill stop restart pause partition slow skip ack reset refund'.split(' '),
  ...'--yes --force --replace --overwrite --rebuild --delete-lost --undo --off'.split(' '),
]);

const UNKNOWN = /^(error: unknown (?:command|option) '(.*)')\n\(Did you mean (?:one of )?(.*)\?\)/;

/**
 * Removes destructive commands and flags from the "Did you mean" of a usage error. One stays only if the user has
 * evidently typed it: with a single wrong letter, and with no harmless word as similar.
 *
 * @param command - the command that did not know the word
 */
export function filterSuggestions(text: string, command: Command): string {
  return text.replace(UNKNOWN, (_, error: string, typed: string, list: string) => {
    const all = list.split(', ');
    const harmless = all.filter((word) => !isDestructive(word, command));
    const kept = harmless.length > 0 ? harmless : all.filter((word) => editDistance(typed, word) <= 1);
    if (kept.length === 0) return error;
    return `${error}\n(Did you mean ${kept.length > 1 ? 'one of ' : ''}${kept.join(', ')}?)`;
  });
}

function isDestructive(word: string, { commands }: Command): boolean {
  const named = commands.find((each) => each.name() === word || each.aliases().includes(word));
  return DESTRUCTIVE.has(word) || named?.options.some(({ long }) => long === '--yes') === true;
}
