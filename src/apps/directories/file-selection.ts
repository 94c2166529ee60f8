/**
 * Selects the files that `import` publishes as keys, and that `export` may replace or delete.
 *
 * A path is relative to the directory, with `/` as the separator. Behind a symbolic link, a file has two: that of its key,
 * and its real path, which begins with `..` outside the directory. Dot files are judged by the first, `.git` and ignored
 * files by the second, and `--exclude` applies to both.
 */

import { isAbsolute, posix, relative, resolve, sep } from 'node:path';
import { Minimatch } from 'minimatch';
import { OperationError } from '../../lib/base/operation-error.ts';
import { shellQuote } from '../../lib/text/shell-quote.ts';

/** Why a path is not selected: it lies in `.git`, `--exclude` names it, or it has a name that begins with a dot. */
export type SkipReason = 'git' | 'excluded' | 'dot';

/** The globs of `--include` and `--exclude`. */
export interface SelectionGlobs {
  readonly include?: readonly string[];
  readonly exclude?: readonly string[];
}

/** What an `--include` may match. */
export interface Candidates {
  /** The real path of each selected file and link, with its `GitStates.ignoreLevel`. */
  readonly levels: ReadonlyMap<string, number>;
  /** The paths of the selected keys that have no file. */
  readonly keys: readonly string[];
}

interface Include {
  /** As in a shell, a wildcard matches no leading dot, so it publishes none by accident. */
  readonly matches: (path: string) => boolean;
  /** Whether the glob has no wildcards, and matches this path itself instead of a directory above it. */
  readonly matchesLiterally: (path: string) => boolean;
  /** The whole paths that it spells out; none if it has wildcards. */
  readonly exactPaths: readonly string[];
}

const GLOB_OPTIONS = { nonegate: true, nocomment: true } as const;

/** Decides from a relative path alone whether it is selected, so that a key is judged alike with and without its file. */
export class FileSelection {
  readonly #excludes: readonly string[];
  readonly #isExcluded: (path: string) => boolean;
  readonly #includes: readonly Include[];
  /** Whether anything inside a dot directory can be selected. */
  readonly hasIncludes: boolean;

  constructor({ include = [], exclude = [] }: SelectionGlobs) {
    this.#excludes = exclude;
    this.#isExcluded = compileGlobs(exclude, { dot: true });
    this.#includes = include.map(compileInclude);
    this.hasIncludes = include.length > 0;
  }

  /** Returns undefined for a selected path. */
  skipReason(path: string, realPath: string = path): SkipReason | undefined {
    const both = path === realPath ? [path] : [path, realPath];
    // Some file systems ignore the case of a name.
    if (both.some((each) => /(?:^|\/)\.git(?:\/|$)/i.test(each))) return 'git';
    if (both.some(this.#isExcluded)) return 'excluded';
    return /(?:^|\/)\./.test(path) && !this.#includes.some(({ matches }) => matches(path))
      ? 'dot'
      : undefined;
  }

  /** Whether an `--include` is this whole path, without wildcards. */
  includesExactly(path: string): boolean {
    return this.#includes.some(({ exactPaths }) => exactPaths.includes(path));
  }

  /**
   * Returns the ignored files that no `--include` names. A glob names one if it is its exact path, or if it matches
   * nothing that is less ignored: a glob that is needed for other files says nothing about the secrets beside them.
   *
   * @param isLiteral - whether only a glob without wildcards counts
   */
  findUnnamed(
    { levels, keys }: Candidates,
    { isLiteral = false }: { readonly isLiteral?: boolean } = {},
  ): readonly string[] {
    const ignored = [...levels].filter(([, level]) => level > 0);
    if (ignored.length === 0) return [];
    const naming = this.#includes.map(({ matches, matchesLiterally }) => ({
      matches: isLiteral ? matchesLiterally : matches,
      level: keys.some(matches)
        ? 0
        : levels
            .entries()
            .reduce((least, [path, level]) => (matches(path) ? Math.min(least, level) : least), Infinity),
    }));
    const isNamed = (path: string, level: number): boolean =>
      this.includesExactly(path) || naming.some((each) => each.level === level && each.matches(path));
    return ignored.flatMap(([path, level]) => (isNamed(path, level) ? [] : path));
  }

  /**
   * Returns each `--exclude` that matches nothing. It refuses one that only fails to because it begins with the
   * directory's own path, as a shell completes it, or with the prefix, as a listing of keys shows it.
   *
   * @param paths - those of the files in `root`, and of the keys under `prefix`
   * @throws OperationError BAD_USAGE
   */
  checkExcludes(root: string, prefix: string, paths: readonly string[]): readonly string[] {
    const matchesAny = (glob: string): boolean => paths.some(compileGlobs([glob], { dot: true }));
    const unmatched = this.#excludes.filter((glob) => !matchesAny(glob));
    for (const glob of unmatched) {
      const readings = [
        [root, pathFrom(resolve(root), resolve(glob))],
        [`the prefix ${prefix}`, posix.relative(posix.join('/', prefix), posix.join('/', glob))],
      ] as const;
      for (const [base, inner] of readings)
        if (inner !== '' && !isOutside(inner) && matchesAny(`/${inner}`))
          throw new OperationError(
            'BAD_USAGE',
            `--exclude ${shellQuote(glob)} matches nothing, since a glob is relative to ${base}; nothing was changed`,
            `Write --exclude ${shellQuote(`/${inner}`)}.`,
          );
    }
    return unmatched;
  }
}

function compileInclude(glob: string): Include {
  const whole = new Minimatch(withoutAnchor(glob), GLOB_OPTIONS);
  const itself = new Minimatch(patternOf(glob), GLOB_OPTIONS);
  const isLiteral = !whole.hasMagic();
  return {
    matches: compileGlobs([glob], { dot: false }),
    matchesLiterally: (path) => isLiteral && itself.match(path),
    exactPaths: isLiteral ? whole.set.map((names) => names.join('/')) : [],
  };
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
  const matchers = globs
    .map(patternOf)
    .flatMap((pattern) => [pattern, `${pattern}/**`])
    .map((pattern) => new Minimatch(pattern, { ...GLOB_OPTIONS, dot }));
  return (path) => matchers.some((matcher) => matcher.match(path));
}

function patternOf(typed: string): string {
  const glob = typed.replace(/\/+$/, '');
  return glob.includes('/') ? withoutAnchor(glob) : `**/${glob}`;
}

function withoutAnchor(glob: string): string {
  return posix.normalize(glob).replaceAll(/^\/|\/$/g, '');
}

/** Whether a relative path leaves its directory. On Windows, one to another drive is absolute. */
export function isOutside(path: string): boolean {
  return path.split('/')[0] === '..' || isAbsolute(path);
}

/** Returns the directories that contain a relative path, outermost first. */
export function parentsOf(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** Returns a relative path, and the directories that contain it. */
export function withParents(path: string): readonly string[] {
  return [path, ...parentsOf(path)];
}

/** Returns the path from a directory to a file, with `/` as the separator. */
export function pathFrom(directory: string, file: string): string {
  return relative(directory, file).replaceAll(sep, '/');
}
