/** CPU time and memory of processes, read from Linux's /proc. Not available on other systems. */

import { readdirSync, readFileSync } from 'node:fs';

const TICKS_PER_SECOND = 100;
const NANOS_PER_SECOND = 1e9;
const KIB_PER_MIB = 1024;

export interface Usage {
  /** CPU time of all processes and their threads, including time in the kernel. */
  readonly cpuSeconds: number;
  /** Current resident memory of the process that uses the most. */
  readonly rssMib: number;
  /** Peak resident memory of any of the processes since it started. */
  readonly peakRssMib: number;
}

/** Returns the resource usage of these processes since they started; undefined if it is unavailable. */
export function usageOf(pids: readonly number[]): Usage | undefined {
  try {
    const each = pids.map(usageOfOne);
    if (each.length === 0) return undefined;
    return {
      cpuSeconds: each.reduce((total, { cpuSeconds }) => total + cpuSeconds, 0),
      rssMib: Math.max(...each.map(({ rssMib }) => rssMib)),
      peakRssMib: Math.max(...each.map(({ peakRssMib }) => peakRssMib)),
    };
  } catch {
    return undefined;
  }
}

/** Returns the CPU seconds of all live threads of these processes, with sub-microsecond precision. */
export function exactCpuSeconds(pids: readonly number[]): number {
  const threads = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  const nanos = threads.map((path) => threadNanos(path) ?? 0);
  return nanos.reduce((total, each) => total + each, 0) / NANOS_PER_SECOND;
}

/** Returns the CPU seconds of the main thread of a process; undefined if they are unavailable. */
export function mainThreadCpuSeconds(pid: number | undefined): number | undefined {
  const nanos = threadNanos(`/proc/${pid}/task/${pid}/schedstat`);
  return nanos === undefined ? undefined : nanos / NANOS_PER_SECOND;
}

/** Returns undefined if the thread has exited, as those of the time limit of custom state machines soon do. */
function threadNanos(schedstatPath: string): number | undefined {
  try {
    return Number(readFileSync(schedstatPath, 'utf8').split(' ', 1)[0]);
  } catch {
    return undefined;
  }
}

/** Returns the CPU seconds that the host has used since it booted; undefined if they are unavailable. */
export function hostCpuSeconds(): number | undefined {
  try {
    // The fields are user, nice, system, idle, iowait, irq, softirq and steal. The later fields (guest times) are
    // already included in user and nice.
    const [, ...fields] = readFileSync('/proc/stat', 'utf8').split('\n', 1)[0]?.split(/\s+/) ?? [];
    const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, steal = 0] = fields.map(Number);
    return (user + nice + system + irq + softirq + steal) / TICKS_PER_SECOND;
  } catch {
    return undefined;
  }
}

/** Returns the CPU seconds of all exited child processes of this process. */
export function exitedChildrenCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

function usageOfOne(pid: number): Usage {
  // The process name, in parentheses, can contain spaces and any other character, so split only the text after it.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return {
    cpuSeconds: (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND,
    rssMib: numberIn(status, 'VmRSS') / KIB_PER_MIB,
    peakRssMib: numberIn(status, 'VmHWM') / KIB_PER_MIB,
  };
}

/** Reads a named number from a /proc file that has one value per line. Memory is given in KiB. */
export function numberIn(lines: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)(?: kB)?$`, 'm').exec(lines)?.[1]);
}
