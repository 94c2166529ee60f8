import { readdir } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { gauge, single, type Metric } from '../metrics/metrics-text.ts';
import { openFilesInProc } from './system-limits.ts';

/** Returns the process metrics, under the names that all Prometheus clients use, so that standard dashboards work. */
export async function processMetrics(): Promise<readonly Metric[]> {
  const { user, system } = process.cpuUsage();
  const open = await openFiles();
  const max = openFilesInProc();
  return [
    single('counter', 'process_cpu_seconds_total', 'CPU time of the process.', (user + system) / 1e6),
    gauge('process_resident_memory_bytes', 'Resident memory of the process.', process.memoryUsage.rss()),
    gauge(
      'process_start_time_seconds',
      'When the process started, in Unix time.',
      performance.timeOrigin / 1_000,
    ),
    ...(open === undefined ? [] : [gauge('process_open_fds', 'Open files and sockets.', open)]),
    ...(max === undefined ? [] : [gauge('process_max_fds', 'Maximum number of open file descriptors.', max)]),
    single(
      'counter',
      'kvorum_busy_seconds_total',
      'Time that the event loop was busy. A rate of 1 means that it is saturated.',
      performance.eventLoopUtilization().active / 1_000,
    ),
  ];
}

/** Returns the number of open file descriptors, or undefined if the system has no `/proc`. */
async function openFiles(): Promise<number | undefined> {
  return (await readdir('/proc/self/fd').catch(() => undefined))?.length;
}
