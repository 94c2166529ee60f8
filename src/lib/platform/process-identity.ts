import { readFileSync, readlinkSync } from 'node:fs';
import { tryOr } from '../base/try-or.ts';
import { systemCode } from '../files/disk-error.ts';
import { isOpenExclusively } from './files.ts';
import { type LivenessFile, signalByLivenessFile } from './liveness-file.ts';

/**
 * Identifies one process by pid and start time. A pid alone is not enough, because the OS reuses pids. The start time
 * ensures that a signal reaches only a process that Kvorum itself started.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in the OS's own format, used only for comparison. It is constant for the lifetime of the process. */
  readonly startedAt: string;
  /** The same time in UTC and the C locale, where `startedAt` depends on both. A stored identity may lack it. */
  readonly startedUtc?: string;
  /** The PID namespace in which `pid` is valid. A container has its own. A stored identity may lack it. */
  readonly namespace?: string;
  /** Path of the liveness file, which replaces the start time on Windows. */
  readonly lifeFile?: string;
}

export type ProcessState = 'running' | 'paused' | 'stopped';

interface Observed {
  readonly startedAt: string;
  /** State as one letter, as in `ps`: T means stopped by a signal; Z and X mean exited. */
  readonly letter: string;
}

/** Suitable interval in ms between calls of `stateOf`. It is longer where each call has to spawn `ps`. */
export const STATE_POLL_INTERVAL_MS: number = ['linux', 'win32'].includes(process.platform) ? 250 : 2_000;

const UTC_FORMAT = { TZ: 'UTC0', LC_ALL: 'C' };

/** Identifies the process that currently has this pid; undefined if there is none. */
export function identify(pid: number, livenessFile?: LivenessFile): ProcessIdentity | undefined {
  if (livenessFile !== undefined)
    return { pid, startedAt: '', namespace: ownNamespace(), lifeFile: livenessFile.path };
  const observed = observe(pid);
  if (observed === undefined) return undefined;
  const inUtc = process.platform === 'linux' ? undefined : observe(pid, UTC_FORMAT);
  return {
    pid,
    startedAt: observed.startedAt,
    namespace: ownNamespace(),
    ...(inUtc && { startedUtc: inUtc.startedAt }),
  };
}

/** Returns the state of a process. It is also `stopped` if the pid has been reused by another process. */
export function stateOf({ pid, startedAt, startedUtc, lifeFile }: ProcessIdentity): ProcessState {
  if (lifeFile !== undefined) return isOpenExclusively(lifeFile) ? 'running' : 'stopped';
  const observed = observe(pid, startedUtc === undefined ? {} : UTC_FORMAT);
  if (observed === undefined || withoutFlags(observed.startedAt) !== withoutFlags(startedUtc ?? startedAt))
    return 'stopped';
  return observed.letter === 'T' ? 'paused' : 'running';
}

/**
 * The `ps` of macOS prints flags after the state's letter, such as + for the foreground, which change while a process
 * lives. Stored start times include them.
 */
function withoutFlags(startedAt: string): string {
  return startedAt.replace(/^(?:[<>+AELNSVWXls]+ +)+/, '');
}

/** Whether a process has certainly exited. In contrast, `stateOf` calls every process stopped that it cannot see. */
export function isKnownDead(identity: ProcessIdentity): boolean {
  if (identity.namespace !== ownNamespace() || stateOf(identity) !== 'stopped') return false;
  if (identity.lifeFile !== undefined || observeAny(identity.pid) !== undefined) return true;
  // Other users' processes may be hidden, or `ps` may be missing.
  return isPidUnused(identity.pid);
}

/** Whether no process of any user has this pid. */
export function isPidUnused(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) === 'ESRCH';
  }
}

/** Returns the PID namespace of this process, or the name of a system that has none. */
export function ownNamespace(): string {
  return tryOr(() => readlinkSync('/proc/self/ns/pid'), process.platform);
}

/** Signals a process unless it has exited, and returns whether the signal was sent. Throws EPERM if it is not permitted. */
export function signal(identity: ProcessIdentity, name: NodeJS.Signals): boolean {
  if (stateOf(identity) === 'stopped') return false;
  try {
    if (identity.lifeFile !== undefined) return signalByLivenessFile(identity.pid, identity.lifeFile, name);
    return process.kill(identity.pid, name);
  } catch (error) {
    if (systemCode(error) === 'ESRCH') return false; // The process has just exited.
    throw error;
  }
}

function observe(pid: number, format: NodeJS.ProcessEnv = {}): Observed | undefined {
  const observed = observeAny(pid, format);
  return observed === undefined || observed.letter === 'Z' || observed.letter === 'X' ? undefined : observed;
}

/** Also finds a process that has exited, but has not been reaped. */
function observeAny(pid: number, format: NodeJS.ProcessEnv = {}): Observed | undefined {
  return process.platform === 'linux' ? observeByProc(pid) : observeByPs(pid, format);
}

/** Returns the fields of /proc/PID/stat after the name: state, parent, group, session and more (proc(5)). */
export function readStatFields(pid: number): readonly string[] | undefined {
  const text = tryOr(() => readFileSync(`/proc/${pid}/stat`, 'utf8'), undefined);
  return text?.slice(text.lastIndexOf(')') + 2).split(' ');
}

function observeByProc(pid: number): Observed | undefined {
  const fields = readStatFields(pid);
  return fields && { letter: fields[0] ?? 'X', startedAt: fields[19] ?? '' }; // State and start time.
}

function observeByPs(pid: number, format: NodeJS.ProcessEnv): Observed | undefined {
  try {
    // `node:child_process` is loaded lazily, since every client imports this module.
    const { execFileSync } = process.getBuiltinModule('node:child_process');
    const options = { encoding: 'utf8', env: { ...process.env, ...format } } as const;
    const line = execFileSync('ps', ['-o', 'state=,lstart=', '-p', String(pid)], options).trim();
    return line === '' ? undefined : { letter: line.charAt(0), startedAt: line.slice(1).trim() };
  } catch {
    return undefined;
  }
}
