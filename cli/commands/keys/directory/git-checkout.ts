import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { REVISION_MESSAGE_LENGTH_MAX } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';
import { context } from '../../../context.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { printable } from '../../../output/printable.ts';
import { withParents } from './file-selection.ts';
import type { DirectoryEntry } from './list-directory.ts';

/** Git sets these for a hook. They describe the hook's repository and working directory, which need not be ours. */
const HOOK_VARIABLES: readonly string[] = ['GIT_DIR', 'GIT_WORK_TREE', 'GIT_INDEX_FILE', 'GIT_COMMON_DIR'];
/** Maximum number of characters of an author's name in a message, which leaves the rest to the subject. */
const AUTHOR_LENGTH_MAX = 100;
/** How `git ls-files` marks a submodule, and a file that a sparse checkout omits. */
const SUBMODULE_MODE = '160000';
const SKIPPED_STATUS = 'S';

/** A directory in a git checkout. Its methods run git, and throw CommandFailure BAD_USAGE if that fails. */
export class GitCheckout {
  readonly #directory: string;
  readonly #top: string;

  private constructor(directory: string, top: string) {
    this.#directory = directory;
    this.#top = top;
  }

  /** Returns undefined outside a checkout. It does not ask git, since a git that is missing or refuses must not pass for a no. */
  static find(path: string): GitCheckout | undefined {
    const directory = realpathSync.native(path);
    for (let top = directory; ; top = dirname(top)) {
      if (isRepository(join(top, '.git'))) return new GitCheckout(directory, top);
      if (top === dirname(top)) return undefined;
    }
  }

  /** Lists the relative paths that git ignores. None if it ignores the whole directory, as it does the output of a build. */
  listIgnored(): readonly string[] {
    if (this.#isIgnored()) return [];
    // A nested checkout is listed as one directory.
    return this.#list('ls-files', '--others', '--ignored', '--exclude-standard').map((path) =>
      path.replace(/\/$/, ''),
    );
  }

  /** Lists the relative paths that are not checked out: uninitialized submodules, and files outside a sparse checkout. */
  listAbsent(): readonly string[] {
    return this.#list('ls-files', '-t', '--stage').flatMap((line) => {
      const path = line.slice(line.indexOf('\t') + 1);
      const [status, mode] = line.split(' ');
      const isUninitialized = mode === SUBMODULE_MODE && !existsSync(join(this.#directory, path, '.git'));
      return status === SKIPPED_STATUS || isUninitialized ? path : [];
    });
  }

  /**
   * Describes the commit, in at most `REVISION_MESSAGE_LENGTH_MAX` characters; undefined before the first one.
   *
   * @param isSelected - whether a change of this relative path counts
   * @param hasIgnored - whether a published file is one that git ignores, and so no part of the commit
   */
  describe(
    isSelected: (path: string) => boolean,
    { hasIgnored }: { readonly hasIgnored: boolean },
  ): string | undefined {
    const format = ['--no-show-signature', '--encoding=UTF-8', '--format=%h%x00%an%x00%s'];
    const [hash = '', author = '', subject = ''] = this.#list(
      'log',
      '-1',
      '--ignore-missing',
      ...format,
      'HEAD',
      '--',
    );
    if (hash === '') return undefined;
    const mark = hasIgnored || this.#hasChanges(isSelected) ? ', with uncommitted changes' : '';
    const end = ` (${shorten(author, AUTHOR_LENGTH_MAX)})${mark}`;
    return shorten(`${hash} ${subject}`, REVISION_MESSAGE_LENGTH_MAX - end.length) + end;
  }

  /** Whether git ignores a file or a directory of this checkout. */
  ignores(path: string): boolean {
    // Asked about `.`, git would also apply the patterns for the directory's contents.
    const args = ['check-ignore', '--', `./${basename(path)}`];
    return this.#run(args, { cwd: dirname(path), statusMax: 1 }) !== '';
  }

  #hasChanges(isSelected: (path: string) => boolean): boolean {
    const status = ['status', '--porcelain', '--no-renames', '--untracked-files=all'] as const;
    // The output of a build may depend on any file of the checkout.
    if (this.#isIgnored()) return this.#list(...status).length > 0;
    const within = this.#run(['rev-parse', '--show-prefix']).replace(/\n$/, '');
    return this.#list(...status, '--', '.').some((line) =>
      isSelected(line.slice('XY '.length + within.length)),
    );
  }

  #isIgnored(): boolean {
    return this.#directory !== this.#top && this.ignores(this.#directory);
  }

  #list(command: string, ...args: readonly string[]): readonly string[] {
    return this.#run([command, '-z', ...args])
      .split('\0')
      .slice(0, -1);
  }

  #run(args: readonly string[], { cwd = this.#directory, statusMax = 0 } = {}): string {
    const env = Object.fromEntries(
      Object.entries(context().env).filter(([name]) => !HOOK_VARIABLES.includes(name)),
    );
    const { status, stdout, stderr, error } = spawnSync('git', ['--no-optional-locks', ...args], {
      cwd,
      env,
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    if (status !== null && status <= statusMax) return stdout;
    const [reason = ''] = (error?.message ?? stderr).trim().split('\n');
    throw new CommandFailure(
      'BAD_USAGE',
      EXIT.badUsage,
      printable(
        `git failed in the checkout ${this.#top}, so its ignored files are unknown; nothing was changed. ${reason}`,
      ),
      'Make `git status` work there. Or add --no-git, and name the files to leave alone with --exclude.',
    );
  }
}

/** Returns whether git ignores a path of a listed tree. Submodules and other nested checkouts have their own rules. */
export function readIgnored(root: string, entries: readonly DirectoryEntry[]): (path: string) => boolean {
  const nested = entries.flatMap(({ path }) => (path.endsWith('/.git') ? path.slice(0, -'.git'.length) : []));
  // On macOS, git composes the accents of a name, and the file system may not.
  const ignored = new Set(
    ['', ...nested].flatMap((within) =>
      (GitCheckout.find(join(root, within))?.listIgnored() ?? []).map((path) => (within + path).normalize()),
    ),
  );
  return (path) => withParents(path).some((each) => ignored.has(each.normalize()));
}

/** A directory without objects is no repository. A file refers to one, and an unreadable directory may be one. */
function isRepository(path: string): boolean {
  return existsSync(path) && tryOr(() => readdirSync(path).includes('objects'), true);
}

/** Unlike a table's cell, a stored message must not depend on the terminal's character set. */
function shorten(text: string, lengthMax: number): string {
  const characters = Array.from(text);
  return characters.length <= lengthMax
    ? text
    : `${characters.slice(0, lengthMax - '...'.length).join('')}...`;
}
