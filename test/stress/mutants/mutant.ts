/**
 * A mutant is a deliberate bug, stored in `NAME.mutant` as exact replacements:
 *
 * ```text
 * # A follower acknowledges entries before they are on its disk.
 * # Tests: test/core/raft       (only if the simulator does not run this code)
 * # Client                      (instead, if the client's partition properties must find it)
 * # Quick                       (only if a run has found it within seconds; CI samples these)
 * --- src/core/raft/follower.ts
 *  a line that stays; needed only if the old text would not be unique without it
 * -a line of the old text
 * +a line of the new text
 * ```
 *
 * Each `---` line starts one replacement. Comment lines and blank lines of the source are ignored, so editing them
 * breaks no mutant.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Mutant {
  readonly name: string;
  readonly description: string;
  /** Filters for the test files that must find the bug. Undefined if the simulator must find it. */
  readonly tests: readonly string[] | undefined;
  readonly isQuick: boolean;
  /** Whether it counts for the score of the client's partition properties, which alone search for it. */
  readonly isForClient?: boolean;
  readonly replacements: readonly Replacement[];
}

/** Replaces whole lines. The old text must occur exactly once in the file. */
interface Replacement {
  readonly file: string;
  readonly oldText: string;
  readonly newText: string;
}

const DIRECTORY = 'test/stress/mutants';
const SUFFIX = '.mutant';
const COMMENT_OR_BLANK = /^ *(?:\/\/.*|\/\*[^]*?\*\/)?\n/gm;

export function mutantNames(root: string): readonly string[] {
  const files = readdirSync(join(root, DIRECTORY)).filter((file) => file.endsWith(SUFFIX));
  return files.map((file) => file.slice(0, -SUFFIX.length)).sort();
}

export function readMutant(root: string, name: string): Mutant {
  const [head = '', ...parts] = readFileSync(join(root, DIRECTORY, name + SUFFIX), 'utf8').split(/^--- /m);
  const replacements = parts.map((part) => {
    const [file = '', ...lines] = part.trimEnd().split('\n');
    const without = (sign: string): string =>
      lines.flatMap((line) => (line.startsWith(sign) ? [] : `${line.slice(1)}\n`)).join('');
    return { file, oldText: without('+'), newText: without('-') };
  });
  return {
    name,
    description: /^# (.*)/.exec(head)?.[1] ?? '',
    tests: /^# Tests: (.+)$/m.exec(head)?.[1]?.split(' '),
    isForClient: /^# Client$/m.test(head),
    isQuick: /^# Quick$/m.test(head),
    replacements,
  };
}

/**
 * Returns the variables with which Node.js loads the sources with a mutant, or else unchanged but in the same way. Child
 * processes inherit the mutant, unless they run the bundle.
 */
export function mutantEnvironment(name: string = ''): Readonly<Record<string, string>> {
  return { NODE_OPTIONS: `--import=${new URL('plant-mutant.ts', import.meta.url).href}?${name}` };
}

/** Returns the mutated source of each file that the mutant changes, by its path. Throws if the mutant is out of date. */
export function mutatedSources(root: string, { name, replacements }: Mutant): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  for (const { file, oldText, newText } of replacements) {
    const source =
      sources.get(file) ?? `\n${readFileSync(join(root, file), 'utf8').replaceAll(COMMENT_OR_BLANK, '')}`;
    const parts = source.split(`\n${oldText}`);
    if (parts.length !== 2)
      throw new Error(
        `update ${name}${SUFFIX}: ${file} has this ${parts.length - 1} times, not once:\n${oldText}`,
      );
    sources.set(file, parts.join(`\n${newText}`));
  }
  return sources;
}
