import { Minimatch } from 'minimatch';
import type { DirectoryFlags } from './directory-flags.ts';

/** Why a path is not selected: it lies in `.git`, `--exclude` names it, or it has a name that begins with a dot. */
export type SkipReason = 'git' | 'excluded' | 'dot';

/** Decides from a relative path alone whether it is selected, so that a key is judged alike with and without its file. */
export class FileSelection {
  readonly #isExcluded: (path: string) => boolean;
  /** Whether `--include` names a path. As in a shell, a wildcard matches no leading dot, so it publishes none by accident. */
  readonly isIncluded: (path: string) => boolean;
  /** Whether anything inside a dot directory can be selected. */
  readonly hasIncludes: boolean;

  constructor({ include = [], exclude = [] }: Pick<DirectoryFlags, 'include' | 'exclude'>) {
    this.#isExcluded = compileGlobs(exclude, { dot: true });
    this.isIncluded = compileGlobs(include, { dot: false });
    this.hasIncludes = include.length > 0;
  }

  /** Returns undefined for a selected path. */
  skipReason(path: string): SkipReason | undefined {
    // Some file systems ignore the case of a name.
    if (/(?:^|\/)\.git(?:\/|$)/i.test(path)) return 'git';
    if (this.#isExcluded(path)) return 'excluded';
    return /(?:^|\/)\./.test(path) && !this.isIncluded(path) ? 'dot' : undefined;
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
    const anchored = glob.includes('/') ? glob.replace(/^\.?\//, '') : `**/${glob}`;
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
