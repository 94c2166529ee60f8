import { realpathSync } from 'node:fs';
import { join, posix, resolve } from 'node:path';
import {
  type Candidates,
  type FileSelection,
  isOutside,
  parentsOf,
  pathFrom,
  withParents,
} from './file-selection.ts';
import { GitCheckout, type GitEnvironment, type IndexStates } from './git-checkout.ts';
import { type DirectoryEntry, selectedOf } from './list-directory.ts';

/** A part of a tree about which one checkout is visited. */
interface Scope {
  readonly checkout: GitCheckout;
  /** The only child of the checkout's directory that counts; by default, all do. */
  readonly name?: string;
}

/** Returns the checkout of a directory, given its real path. */
type FindCheckout = (path: string) => GitCheckout | undefined;

/**
 * What git knows about the real paths of a listed tree. Submodules, other nested checkouts and the targets of links have
 * their own rules. Without git, it knows nothing.
 */
export class GitStates {
  /** The checkout that contains the tree's root. */
  readonly checkout: GitCheckout | undefined;
  readonly #root: string;
  readonly #ignored = new Set<string>();
  /** The files that an ignored directory's own `.gitignore` names. */
  readonly #ignoredInside = new Set<string>();
  readonly #index: Record<keyof IndexStates, Set<string>> = {
    absent: new Set(),
    hidden: new Set(),
    plainLinks: new Set(),
  };

  /** @throws OperationError BAD_USAGE if git fails */
  constructor(root: string, entries: readonly DirectoryEntry[], env: GitEnvironment | undefined) {
    this.#root = realpathSync.native(root);
    if (env === undefined) return;
    const find: FindCheckout = (path) => GitCheckout.find(resolve(this.#root, path), env);
    this.checkout = find('.');
    const own = this.checkout === undefined ? [] : [{ checkout: this.checkout }];
    for (const scope of [...own, ...this.#innerScopes(entries, find)]) this.#read(scope);
    for (const checkout of this.#ignoredWithRules(entries, find))
      this.#add(this.#ignoredInside, checkout, checkout.listIgnoredInside());
  }

  /**
   * Returns 1 for a file that git ignores, or whose changes it was told to overlook, and 0 for one that it would commit.
   * It is 2 if the file is ignored even within an ignored directory, so that including that directory does not name it.
   */
  ignoreLevel(realPath: string): number {
    if (hasWithParents(this.#ignoredInside, realPath)) return 2;
    return hasWithParents(this.#ignored, realPath) || this.has('hidden', realPath) ? 1 : 0;
  }

  /** Whether the index has a path, or a directory above it, in this state. */
  has(state: keyof IndexStates, realPath: string): boolean {
    return hasWithParents(this.#index[state], realPath);
  }

  /** Returns what the globs of `--include` are compared with, for the tree and the paths of its prefix's keys. */
  candidates(
    entries: readonly DirectoryEntry[],
    keys: readonly string[],
    selection: FileSelection,
  ): Candidates {
    const realPaths = [
      ...selectedOf(entries, ['file', 'link']).map(({ realPath }) => realPath),
      ...entries.flatMap(({ linkPath }) => linkPath ?? []),
    ];
    const listed = new Set(entries.map(({ path }) => path));
    return {
      levels: new Map(realPaths.map((path) => [path, this.ignoreLevel(path)])),
      keys: keys.filter((path) => !listed.has(path) && selection.skipReason(path) === undefined),
    };
  }

  #innerScopes(entries: readonly DirectoryEntry[], find: FindCheckout): readonly Scope[] {
    const nested = this.#parentsOfName(entries, '.git').flatMap((path) => {
      const checkout = find(path);
      return checkout === undefined ? [] : { checkout };
    });
    const targets = new Set(
      entries.flatMap(({ linkPath, realPath }) => (linkPath === undefined ? [] : realPath)),
    );
    const linked = [...targets].flatMap((path) => {
      const checkout = find(posix.dirname(path));
      const isCovered = checkout?.top === this.checkout?.top && !isOutside(path);
      return checkout === undefined || isCovered ? [] : { checkout, name: posix.basename(path) };
    });
    return [...nested, ...linked];
  }

  /** Returns the outermost ignored directories below the root that have a `.gitignore` somewhere in them. */
  #ignoredWithRules(entries: readonly DirectoryEntry[], find: FindCheckout): readonly GitCheckout[] {
    const visited = new Map<string, GitCheckout | undefined>();
    const ifIgnored = (path: string): GitCheckout | undefined => {
      const checkout = find(path);
      return checkout?.isIgnored() === true ? checkout : undefined;
    };
    for (const file of this.#parentsOfName(entries, '.gitignore').map((path) => `${path}/.gitignore`))
      if (hasWithParents(this.#ignored, file))
        for (const parent of parentsOf(file))
          if (visited.getOrInsertComputed(parent, ifIgnored) !== undefined) break;
    return [...visited.values()].filter((checkout) => checkout !== undefined);
  }

  /** Returns the directories below the root that contain this name. */
  #parentsOfName(entries: readonly DirectoryEntry[], name: string): readonly string[] {
    const paths = entries.flatMap(({ realPath }) =>
      realPath.endsWith(`/${name}`) ? posix.dirname(realPath) : [],
    );
    return [...new Set(paths)];
  }

  #read({ checkout, name }: Scope): void {
    // Whoever imports an ignored directory, such as the output of a build, has named it.
    const isNamed = checkout === this.checkout && checkout.isIgnored();
    this.#add(this.#ignored, checkout, isNamed ? checkout.listIgnoredInside() : checkout.listIgnored(name));
    const { absent, hidden, plainLinks } = checkout.readIndex(name);
    this.#add(this.#index.absent, checkout, absent);
    this.#add(this.#index.hidden, checkout, hidden);
    this.#add(this.#index.plainLinks, checkout, plainLinks);
  }

  #add(set: Set<string>, { directory }: GitCheckout, paths: readonly string[]): void {
    // On macOS, git composes the accents of a name, and the file system may not.
    for (const path of paths) set.add(pathFrom(this.#root, join(directory, path)).normalize());
  }
}

function hasWithParents(set: ReadonlySet<string>, path: string): boolean {
  return set.size > 0 && withParents(path).some((each) => set.has(each.normalize()));
}
