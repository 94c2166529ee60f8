import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectLocal } from '../../../cluster/connect-local.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { identify, signal } from '../../../src/lib/platform/process-identity.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import type { Interruption } from './side-effects.ts';

const HOOK = new URL('side-effects.ts', import.meta.url).href;

/** A running or finished command. */
export class StartedCommand {
  readonly child: ChildProcess;
  readonly ended: Promise<this>;
  /** Both of its outputs. */
  text = '';
  /** Its exit status or signal; undefined while it runs. */
  status: number | string | undefined;
  readonly #log: string;

  constructor(child: ChildProcess, log: string) {
    this.child = child;
    this.#log = log;
    for (const output of [child.stdout, child.stderr])
      output?.on('data', (data) => (this.text += String(data)));
    const closed = once(child, 'close');
    this.ended = once(child, 'exit').then(async ([status, name]) => {
      // The children of a killed command may keep its pipes open, and a user does not wait for them.
      if (name === null) await closed;
      this.status = (status ?? name) as number | string;
      return this;
    });
  }

  get sideEffects(): readonly string[] {
    return readFileSync(this.#log, 'utf8').split('\n').slice(0, -1);
  }

  get wasInterrupted(): boolean {
    return this.sideEffects.includes('!');
  }

  /** Lets a held command continue. */
  release(): void {
    writeFileSync(`${this.#log}.go`, '');
  }
}

/** A temporary project in which commands run, and can be interrupted. It needs Linux, to find their processes. */
export class Workspace implements AsyncDisposable {
  readonly port: number;
  readonly #root = realpathSync(mkdtempSync(join(tmpdir(), 'kvorum-interruptions-')));
  #commands = 0;

  constructor(port: number = clusterPort()) {
    this.port = port;
    mkdirSync(this.pathOf());
  }

  pathOf(name = ''): string {
    return join(this.#root, 'project', name);
  }

  read(name: string): string {
    return readFileSync(this.pathOf(name), 'utf8');
  }

  get cluster(): LocalCluster {
    return LocalCluster.open({ path: this.pathOf('.kvorum') });
  }

  /** Starts a command of Kvorum, or a script. `PORT` in the line stands for the first port, and `PORT+5` for the sixth. */
  start(line: string, interruption?: Interruption): StartedCommand {
    const log = join(this.#root, `command-${++this.#commands}`);
    writeFileSync(log, '');
    const args = line
      .replaceAll(/PORT(?:\+(\d+))?/g, (_, offset = 0) => String(this.port + Number(offset)))
      .split(' ');
    const program = args[0]!.endsWith('.mjs') ? [] : [programPath()];
    const env = {
      ...process.env,
      npm_config_prefer_offline: 'true',
      npm_config_local_prefix: undefined,
      npm_lifecycle_event: undefined,
      XDG_CONFIG_HOME: this.#root,
      XDG_CONFIG_DIRS: this.#root,
      KVORUM_TIMEOUT: `${TIMEOUT_MS}ms`,
      SIDE_EFFECTS: JSON.stringify({ log, interruption }),
    };
    const child = spawn(process.execPath, ['--import', HOOK, ...program, ...args], {
      cwd: this.pathOf(),
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    return new StartedCommand(child, log);
  }

  /** Runs commands that must succeed, and returns the output of the last one. */
  async run(...lines: readonly string[]): Promise<string> {
    let output = '';
    for (const line of lines) {
      const { status, text } = await this.start(line).ended;
      if (status !== 0) throw new Error(`${line}: status ${status}: ${text}`);
      output = text;
    }
    return output;
  }

  /** The processes that the commands have started, found by their working directory instead of by PID files. */
  get processes(): readonly { readonly pid: number; readonly command: string }[] {
    return readdirSync('/proc').flatMap((pid) => {
      try {
        if (readlinkSync(`/proc/${pid}/cwd`) !== this.pathOf()) return [];
        const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
        return [{ pid: Number(pid), command: words[words.indexOf(programPath()) + 1] ?? '' }];
      } catch {
        return []; // It has exited, or is no process.
      }
    });
  }

  /** Returns the role of each member of the local cluster, or `silent` if the leader does not hear from it. */
  async roles(): Promise<readonly string[]> {
    await using client = connectLocal(this.cluster, TIMEOUT_MS);
    const { members } = await client.members.list();
    return members.map(({ role, progress }) => (progress?.recentlyActive === false ? 'silent' : role));
  }

  /** Runs `cluster stop` if there is a local cluster, and throws if a process survives that. */
  async stopCluster(): Promise<void> {
    if (!existsSync(this.pathOf('.kvorum'))) return;
    await this.run('cluster stop');
    await until('the exit of all processes after `cluster stop`', () => this.processes.length === 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await until('the exit of all processes', () => {
      const left = this.processes.flatMap(({ pid }) => identify(pid) ?? []);
      for (const identity of left) signal(identity, 'SIGKILL');
      return left.length === 0;
    });
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }
}
