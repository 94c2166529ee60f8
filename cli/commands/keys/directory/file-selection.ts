import { posix, relative, resolve, sep } from 'node:path';
import { Minimatch } from 'minimatch';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { printable } from '../../../output/printable.ts';
import type { DirectoryFlags } from './directory-flags.ts';

/** Why a path is not selected: it lies in `.git`, `--exclude` names it, or it has a name that begins with a dot. */
export type SkipReason = 'git' | 'excluded' | 'dot';

/** Decides from a relative path alone whether it is selected, so that a key is judged alike with and without its file. */
export class FileSelection {
  readonly #excludes: readonly string[];
  readonly #isExcluded: (path: string) => boolean;
  /** One matcher for each `--include`. As in a shell, a wildcard matches no leading dot, so it publishes none by accident. */
  readonly #includes: readonly ((path: string) => boolean)[];
  /** Whether anything inside a dot directory can be selected. */
  readonly hasIncludes: boolean;

  constructor({ include = [], exclude = [] }: Pick<DirectoryFlags, 'include' | 'exclude'>) {
    this.#excludes = exclude;
    this.#isExcluded = compileGlobs(exclude, { dot: true });
    this.#includes = include.map((glob) => compileGlobs([glob], { dot: false }));
    this.hasIncludes = include.length > 0;
  }

  /** Returns undefined for a selected path. */
  skipReason(path: string): SkipReason | undefined {
    // Some file systems ignore the case of a name.
    if (/(?:^|\/)\.git(?:\/|$)/i.test(path)) return 'git';
    if (this.#isExcluded(path)) return 'excluded';
    return /(?:^|\/)\./.test(path) && !this.#includes.some((matches) => matches(path)) ? 'dot' : undefined;
  }

  /**
   * Returns the ignored files that no `--include` names. A glob that is needed for the other files of a dot directory does
   * not name the ignored ones beside them, which may be secrets.
   *
   * @param files - the relative paths of all selected files
   */
  findUnnamed(files: readonly string[], isIgnored: (path: string) => boolean): readonly string[] {
    const { ignored = [], ordinary = [] } = Object.groupBy(files, (path) =>
      isIgnored(path) ? 'ignored' : 'ordinary',
    );
    const named = new Set(
      this.#includes.flatMap((matches) => {
        const added = new Set(ordinary.filter(matches).flatMap(dotParentsOf));
        return ignored.filter((path) => matches(path) && !dotParentsOf(path).some((each) => added.has(each)));
      }),
    );
    return ignored.filter((path) => !named.has(path));
  }

  /**
   * Refuses an `--exclude` that protects nothing because it begins with the directory's own path, as a shell completes it.
   *
   * @param paths - the relative paths in the directory `root`
   * @throws CommandFailure BAD_USAGE
   */
  checkExcludes(root: string, paths: readonly string[]): void {
    const matchesAny = (glob: string): boolean => paths.some(compileGlobs([glob], { dot: true }));
    for (const glob of this.#excludes) {
      const inner = relative(resolve(root), resolve(glob)).replaceAll(sep, '/');
      if (inner === '' || inner.split('/')[0] === '..' || matchesAny(glob) || !matchesAny(`/${inner}`))
        continue;
      throw new CommandFailure(
        'BAD_USAGE',
        EXIT.badUsage,
        printable(
          `--exclude ${shellQuote(glob)} matches nothing, since a glob is relative to ${root}; nothing was changed`,
        ),
        printable(`Write --exclude ${shellQuote(`/${inner}`)}.`),
      );
    }
  }
}

/**
 * Returns whether any of the globs matches a relative path. As in `.gitignore`, a glob without an inner or leading slash
 * matches at any depth, and one that matches a directory covers its contents.
 *
 * @param dot - whether a wildcard matches a leading dot
 */
export function compileGlobs(
  globs: readonly string[],
  { dot }: { readonly dot: boolean },
): (path: string) => boolean {
  const matchers = globs.flatMap((typed) => {
    const glob = typed.replace(/\/+$/, '');
    const anchored = glob.includes('/') ? posix.normalize(glob).replace(/^\//, '') : `**/${glob}`;
    return [anchored, `${anchored}/**`].map(
      (each) => new Minimatch(each, { dot, nonegate: true, nocomment: true }),
    );
  });
  return (path) => matchers.some((matcher) => matcher.match(path));
}

/** Returns the directories that contain a relative path, outermost first. */
export function parentsOf(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Returns a relative path, and the directories that contain it. */
export function withParents(path: string): readonly string[] {
  return [path, ...parentsOf(path)];
}

function dotParentsOf(path: string): readonly string[] {
  return parentsOf(path).filter((parent) => posix.basename(parent).startsWith('.'));
}
