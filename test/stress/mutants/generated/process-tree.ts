import { readFileSync } from 'node:fs';

/** Returns a process and its descendants; only the process if the OS does not report them. */
export function processTree(pid: number): readonly number[] {
  const children = readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return [pid, ...children.flatMap((child) => processTree(Number(child)))];
}

/** Returns how long a process has waited for a CPU; 0 if the OS does not report it. */
export function runQueueMs(pid: number): number {
  return Number(readProc(`${pid}/schedstat`).split(' ')[1] ?? 0) / 1e6;
}

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return '';
  }
}
