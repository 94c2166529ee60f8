import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';
import type { Host } from './host.ts';
import type { Unit } from './unit-file.ts';

/** Signals that systemd treats as a clean exit rather than a failure. */
const CLEAN_SIGNALS: ReadonlySet<string> = new Set(['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGPIPE']);

/** How a process exited. */
export interface ProcessExit {
  readonly status: number | null;
  readonly signal: string | null;
}

/** Runs one systemd unit on a host, and restarts it according to the unit's own rules. */
export class SupervisedUnit {
  /** The unit's configuration. Changes take effect at the next start. */
  unit: Unit;
  /** How the processes of this unit exited, oldest first. */
  readonly exits: ProcessExit[] = [];
  readonly #host: Host;
  readonly #startsMs: number[] = [];
  #child: ChildProcess | undefined;
  /** Invocation id of the current start, as systemd assigns one. All processes of the unit inherit it. */
  #invocation = '';
  #isWanted = false;
  #restart: NodeJS.Timeout | undefined;

  constructor(host: Host, unit: Unit) {
    this.#host = host;
    this.unit = unit;
  }

  /** Whether nothing runs, and no automatic restart is pending. */
  get isFinished(): boolean {
    return this.#child === undefined && this.#restart === undefined;
  }

  /** File with all output of the unit. */
  get log(): string {
    return this.#host.path(`/var/lib/${this.unit.name}.log`);
  }

  start(): void {
    this.#cancelRestart();
    this.#isWanted = true;
    if (this.#child !== undefined) return;
    const { command, user, startLimit } = this.unit;
    const recent = this.#startsMs.filter((timeMs) => performance.now() - timeMs < startLimit.intervalMs);
    if (recent.length >= startLimit.burst) return;
    this.#startsMs.push(performance.now());
    const account = this.#account();
    this.#invocation = `INVOCATION_ID=${randomUUID().replaceAll('-', '')}`;
    const [name = '', id = ''] = this.#invocation.split('=');
    const environment = {
      ...this.#environment(),
      USER: user,
      LOGNAME: user,
      HOME: account.home,
      [name]: id,
      ...this.#runtimeDirectory(account),
    };
    const capabilities = this.unit.capabilities.map((each) => each.replace(/^CAP_/, '+').toLowerCase());
    const as = [
      'setpriv',
      `--reuid=${account.uid}`,
      `--regid=${account.gid}`,
      '--init-groups',
      '--pdeathsig=KILL',
      ...(capabilities.length === 0
        ? []
        : [`--inh-caps=${capabilities.join()}`, `--ambient-caps=${capabilities.join()}`]),
    ];
    const log = openSync(this.log, 'a');
    const child = this.#host.spawn([...as, ...command], environment, log);
    closeSync(log);
    this.#child = child;
    child.once('exit', (status, signal) => this.#onExit({ status, signal }));
  }

  /** Sends the signal of the unit's reload command. Any other command is refused. */
  reload(): void {
    const [program, signal = '', ...whom] = this.unit.reload;
    if (program !== 'kill' || whom.join(' ') !== '$MAINPID')
      throw new Error(`unknown: ExecReload=${this.unit.reload.join(' ')}`);
    this.#child?.kill(signal.replace('-', 'SIG') as NodeJS.Signals);
  }

  /** Stops the unit, and resolves when none of its processes is left. */
  async stop(): Promise<void> {
    this.#isWanted = false;
    this.#cancelRestart();
    const child = this.#child;
    if (child === undefined) return;
    const ended = once(child, 'exit');
    if (this.unit.killMode === 'mixed') child.kill('SIGTERM');
    else this.#signalAll('SIGTERM');
    const late = setTimeout(() => this.kill(), this.unit.stopMs);
    await ended;
    clearTimeout(late);
  }

  /** Kills all processes of the unit immediately. The unit restarts if its rules say so. */
  kill(): void {
    this.#signalAll('SIGKILL');
  }

  /** Kills all processes as a power cut does, without restarting them. */
  cutPower(): void {
    this.#isWanted = false;
    this.#cancelRestart();
    this.kill();
  }

  #cancelRestart(): void {
    clearTimeout(this.#restart);
    this.#restart = undefined;
  }

  #onExit(end: ProcessExit): void {
    this.exits.push(end);
    this.#child = undefined;
    // No process of a unit outlives its main process.
    this.kill();
    if (!this.#isWanted || !shouldRestart(this.unit, end)) return;
    this.#restart = setTimeout(() => this.start(), this.unit.restartMs);
  }

  /** Sends a signal to every process of the unit, including those that have left its session. */
  #signalAll(signal: NodeJS.Signals): void {
    if (this.#invocation === '') return;
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    for (const pid of pids.filter((each) => environmentOf(each).includes(this.#invocation))) {
      try {
        process.kill(Number(pid), signal);
      } catch (error) {
        if (systemCode(error) !== 'ESRCH') throw error; // the process has just exited
      }
    }
  }

  #environment(): Readonly<Record<string, string>> {
    const lines = [...this.unit.environment];
    for (const file of this.unit.environmentFiles) {
      const path = this.#host.path(file.replace(/^-/, ''));
      if (file.startsWith('-') && !existsSync(path)) continue;
      lines.push(...readFileSync(path, 'utf8').split('\n').filter(Boolean));
    }
    return Object.fromEntries(lines.map((line) => [line.split('=', 1)[0], line.replace(/^[^=]*=/, '')]));
  }

  /**
   * Creates the runtime directory, which lasts as long as the unit runs, and returns the environment variable that names it.
   */
  #runtimeDirectory({ uid, gid }: { readonly uid: number; readonly gid: number }): Record<string, string> {
    const { runtimeDirectory: name } = this.unit;
    if (name === undefined) return {};
    const path = this.#host.path(`/run/${name}`);
    rmSync(path, { recursive: true, force: true });
    mkdirSync(path);
    chownSync(path, uid, gid);
    return { RUNTIME_DIRECTORY: `/run/${name}` };
  }

  /** Finds the user on the host, and creates the state directory as systemd would. */
  #account(): { readonly uid: number; readonly gid: number; readonly home: string } {
    const { user, stateDirectory, stateDirectoryMode } = this.unit;
    const users = readFileSync(this.#host.path('/etc/passwd'), 'utf8').split('\n');
    const [, , uid, gid, , home = '/'] = users.find((line) => line.startsWith(`${user}:`))?.split(':') ?? [];
    if (uid === undefined) throw new Error(`${this.unit.name}: there is no user ${user}`);
    if (stateDirectory !== undefined) {
      const path = this.#host.path(`/var/lib/${stateDirectory}`);
      mkdirSync(path, { recursive: true });
      chownSync(path, Number(uid), Number(gid));
      chmodSync(path, stateDirectoryMode);
    }
    return { uid: Number(uid), gid: Number(gid), home };
  }
}

/** Returns the environment variables of a process; none if it has exited or belongs to the system. */
function environmentOf(pid: string): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
  } catch {
    return [];
  }
}

/** The rules of `Restart=` in systemd.service(5). */
function shouldRestart(unit: Unit, { status, signal }: ProcessExit): boolean {
  if (status !== null && unit.restartPreventStatuses.includes(status)) return false;
  if (unit.restart !== 'on-failure') return unit.restart === 'always';
  return status === null ? !CLEAN_SIGNALS.has(signal ?? '') : status !== 0;
}
