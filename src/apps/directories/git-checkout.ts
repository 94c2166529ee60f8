import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  realpathSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, posix } from 'node:path';
import { REVISION_MESSAGE_LENGTH_MAX } from '../../core/machine/store/history/mvcc-requests.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { parentsOf, pathFrom } from './file-selection.ts';

/** The variables with which git runs. */
export type GitEnvironment = Readonly<Record<string, string | undefined>>;

/** The tracked paths whose working tree does not have what a commit would. */
export interface IndexStates {
  /** Uninitialized submodules, and files whose absence git overlooks, as outside a sparse checkout. */
  readonly absent: readonly string[];
  /** Files with changes that git overlooks, because of `--skip-worktree` or `--assume-unchanged`. */
  readonly hidden: readonly string[];
  /** Symbolic links that were checked out as files, with the target's name as their contents. */
  readonly plainLinks: readonly string[];
}

/** A line of `git ls-files -v --stage`. */
interface IndexEntry {
  readonly status: string;
  readonly mode: string;
  readonly id: string;
  readonly path: string;
}

interface RunOptions {
  readonly cwd?: string;
  readonly statusMax?: number;
  readonly input?: string;
  readonly env?: GitEnvironment;
}

/** Git sets these for a hook. They describe the hook's repository and working directory, which need not be ours. */
const HOOK_VARIABLES: readonly string[] = ['GIT_DIR', 'GIT_WORK_TREE', 'GIT_INDEX_FILE', 'GIT_COMMON_DIR'];
/** Maximum number of characters of an author's name in a message, which leaves the rest to the subject. */
const AUTHOR_LENGTH_MAX = 100;
/** How `git ls-files` marks a submodule and a symbolic link. */
const SUBMODULE_MODE = '160000';
const LINK_MODE = '120000';
/** `S` is the status of `--skip-worktree`, which a sparse checkout uses too. `--assume-unchanged` makes a status lower case. */
const OVERLOOKED_STATUS = /^[Sa-z]$/;
/** Length of an object's ID in a repository with SHA-1. */
const SHA1_LENGTH = 40;
/** Keeps a temporary index independent of the checkout's own, and makes git compare only contents. */
const PLAIN_INDEX = ['fileMode', 'fsmonitor', 'ignoreStat', 'sparseCheckout', 'splitIndex'].flatMap(
  (name) => ['-c', `core.${name}=false`],
);

/** A directory in a git checkout. Its methods run git, and throw OperationError BAD_USAGE if that fails. */
export class GitCheckout {
  /** The real path of the directory. Listed paths are relative to it. */
  readonly directory: string;
  /** The real path of the checkout's top directory. */
  readonly top: string;
  readonly #env: GitEnvironment;

  private constructor(directory: string, top: string, env: GitEnvironment) {
    this.directory = directory;
    this.top = top;
    this.#env = Object.fromEntries(Object.entries(env).filter(([name]) => !HOOK_VARIABLES.includes(name)));
  }

  /** Returns undefined outside a checkout. It does not ask git, since a git that is missing or refuses must not pass for a no. */
  static find(path: string, env: GitEnvironment): GitCheckout | undefined {
    const directory = realpathSync.native(path);
    for (let top = directory; ; top = dirname(top)) {
      if (isRepository(join(top, '.git'))) return new GitCheckout(directory, top, env);
      if (top === dirname(top)) return undefined;
    }
  }

  /** Lists the paths that git ignores, in the directory or in its child `name`. A nested checkout is listed as one path. */
  listIgnored(name = '.'): readonly string[] {
    return this.#list([
      '--literal-pathspecs',
      'ls-files',
      '-z',
      '--others',
      '--ignored',
      '--exclude-standard',
      '--',
      name,
    ]);
  }

  /** For a directory that git ignores: lists the paths that the `.gitignore` files inside the ignored part name. */
  listIgnoredInside(): readonly string[] {
    const above = parentsOf(pathFrom(this.top, this.directory)).map((path) => join(this.top, path));
    const tree = above.find((path) => this.ignores(path)) ?? this.directory;
    // Git reads no rules above its working tree. The index does not fit that tree, so it is replaced by an empty one.
    using temporary = mkdtempDisposableSync(join(tmpdir(), 'kvorum-git-'));
    const ignored = this.#list(
      ['ls-files', '-z', '--others', '--ignored', '--exclude-per-directory=.gitignore'],
      {
        env: { GIT_WORK_TREE: tree, GIT_INDEX_FILE: join(temporary.path, 'index') },
      },
    );
    const tracked = new Set(this.#list(['ls-files', '-z']));
    return ignored.filter((path) => !tracked.has(path));
  }

  /** Compares the index with the directory, or with its child `name`. */
  readIndex(name = '.'): IndexStates {
    const lines = this.#list(['--literal-pathspecs', 'ls-files', '-z', '-v', '--stage', '--', name]);
    const entries = lines.map((line): IndexEntry => {
      const [status = '', mode = '', id = ''] = line.split(' ');
      return { status, mode, id, path: line.slice(line.indexOf('\t') + 1) };
    });
    const statOf = (path: string) => tryOr(() => lstatSync(join(this.directory, path)), undefined);
    const isAbsent = ({ status, mode, path }: IndexEntry): boolean =>
      mode === SUBMODULE_MODE ? statOf(`${path}/.git`) === undefined : OVERLOOKED_STATUS.test(status);
    const isPlainLink = ({ mode, id, path }: IndexEntry): boolean =>
      mode === LINK_MODE &&
      statOf(path)?.isFile() === true &&
      isBlob(readFileSync(join(this.directory, path)), id);
    return {
      absent: entries.filter(isAbsent).map(({ path }) => path),
      hidden: this.#listChanged(
        entries.filter(
          ({ status, mode, path }) =>
            OVERLOOKED_STATUS.test(status) && mode !== SUBMODULE_MODE && statOf(path) !== undefined,
        ),
      ),
      plainLinks: entries.filter(isPlainLink).map(({ path }) => path),
    };
  }

  /**
   * Describes the commit, in at most `REVISION_MESSAGE_LENGTH_MAX` characters; undefined before the first one.
   *
   * @param isSelected - whether a change of this relative path counts
   * @param hasOthers - whether a published file is no part of the commit, since it is ignored or outside the checkout
   */
  describe(
    isSelected: (path: string) => boolean,
    { hasOthers }: { readonly hasOthers: boolean },
  ): string | undefined {
    const format = ['--no-show-signature', '--encoding=UTF-8', '--format=%h%x00%an%x00%s'];
    const log = this.#run(['log', '-z', '-1', '--ignore-missing', ...format, 'HEAD', '--']);
    const [id = '', author = '', subject = ''] = log.split('\0');
    if (id === '') return undefined;
    const mark = hasOthers || this.#hasChanges(isSelected) ? ', with uncommitted changes' : '';
    const end = ` (${shorten(author, AUTHOR_LENGTH_MAX)})${mark}`;
    return shorten(`${id} ${subject}`, REVISION_MESSAGE_LENGTH_MAX - end.length) + end;
  }

  /** Whether git ignores the directory itself. */
  isIgnored(): boolean {
    return this.directory !== this.top && this.ignores(this.directory);
  }

  /** Whether git ignores a file or a directory of this checkout. */
  ignores(path: string): boolean {
    // Asked about `.`, git would also apply the patterns for the directory's contents.
    const args = ['check-ignore', '--', `./${basename(path)}`];
    return this.#run(args, { cwd: dirname(path), statusMax: 1 }) !== '';
  }

  #hasChanges(isSelected: (path: string) => boolean): boolean {
    const changed = this.#list(['status', '-z', '--porcelain', '--no-renames', '--untracked-files=all']);
    // The output of a build may depend on any file of the checkout.
    if (this.isIgnored()) return changed.length > 0;
    return changed.some((line) =>
      isSelected(pathFrom(this.directory, join(this.top, line.slice('XY '.length)))),
    );
  }

  /** Lets git compare these files in a temporary index without their flags, so that it applies its filters and line endings. */
  #listChanged(entries: readonly IndexEntry[]): readonly string[] {
    if (entries.length === 0) return [];
    using temporary = mkdtempDisposableSync(join(tmpdir(), 'kvorum-git-'));
    const env = { GIT_INDEX_FILE: join(temporary.path, 'index') };
    const within = pathFrom(this.top, this.directory);
    const input = entries
      .map(({ mode, id, path }) => `${mode} ${id}\t${posix.join(within, path)}\0`)
      .join('');
    this.#run([...PLAIN_INDEX, 'update-index', '-z', '--index-info'], { env, input, cwd: this.top });
    return this.#list([...PLAIN_INDEX, 'ls-files', '-z', '--modified'], { env });
  }

  #list(args: readonly string[], options?: RunOptions): readonly string[] {
    return this.#run(args, options).split('\0').slice(0, -1);
  }

  #run(
    args: readonly string[],
    { cwd = this.directory, statusMax = 0, input = '', env }: RunOptions = {},
  ): string {
    const { status, stdout, stderr, error } = spawnSync('git', ['--no-optional-locks', ...args], {
      cwd,
      input,
      env: { ...this.#env, ...env },
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    if (status !== null && status <= statusMax) return stdout;
    const [reason = ''] = (error?.message ?? stderr).trim().split('\n');
    const message = `git failed in the checkout ${this.top}, so its ignored files are unknown; nothing was changed. ${reason}`;
    throw new OperationError(
      'BAD_USAGE',
      message.replaceAll(/\p{Cc}/gu, ' '),
      'Make `git status` work there. Or add --no-git, and name the files to leave alone with --exclude.',
    );
  }
}

/** Whether git's object with this ID has these contents. */
function isBlob(contents: Buffer, id: string): boolean {
  const object = Buffer.concat([Buffer.from(`blob ${contents.length}\0`), contents]);
  return hash(id.length === SHA1_LENGTH ? 'sha1' : 'sha256', object) === id;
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
