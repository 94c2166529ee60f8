import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

/** Linux counts CPU time in hundredths of a second on all common platforms. */
const TICK_MS = 10;

interface ProcessSample {
  readonly pid: number;
  readonly parent: number;
  /** CPU time of the process and of its exited children. */
  readonly usedMs: number;
}

/** Returns the CPU time in ms of each process and its descendants, in the order of `pids`; 0 if it has exited. */
export async function readCpuTimes(pids: readonly number[]): Promise<readonly number[]> {
  const all = await (process.platform === 'linux' ? observeByProc() : observeByPs());
  const children = Map.groupBy(all, ({ parent }) => parent);
  const used = (each: ProcessSample): number =>
    (children.get(each.pid) ?? []).reduce((sum, child) => sum + used(child), each.usedMs);
  return pids.map((pid) => all.filter((each) => each.pid === pid).reduce((sum, each) => sum + used(each), 0));
}

/**
 * Reads every /proc/PID/stat. Counting from after the name in parentheses, field 2 is the parent pid and fields 12 to
 * 15 are CPU times (see proc(5)).
 */
async function observeByProc(): Promise<readonly ProcessSample[]> {
  const names = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const texts = await Promise.all(
    names.map((name) => readFile(`/proc/${name}/stat`, 'latin1').catch(() => '')),
  );
  return texts.flatMap((text, at) => {
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    if (text === '') return []; // The process has just exited.
    return [{ pid: Number(names[at]), parent: Number(fields[1]), usedMs: ticks * TICK_MS }];
  });
}

async function observeByPs(): Promise<readonly ProcessSample[]> {
  const { stdout } = await promisify(execFile)('ps', ['-A', '-o', 'pid=,ppid=,time=']);
  return stdout.split('\n').flatMap((line) => {
    const [pid, parent, time = ''] = line.trim().split(/\s+/);
    return time === '' ? [] : [{ pid: Number(pid), parent: Number(parent), usedMs: parseTime(time) }];
  });
}

/** Parses a time as `ps` prints it, such as `1-02:03:04` or `3:04.56`. */
function parseTime(text: string): number {
  const [days, rest] = text.includes('-') ? text.split('-') : ['0', text];
  const seconds = (rest ?? '').split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
  return Math.round((Number(days) * 86_400 + seconds) * 1_000);
}
