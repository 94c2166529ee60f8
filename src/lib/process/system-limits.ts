import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { tryOr } from '../base/try-or.ts';

/** Resource limits of this process. */
export interface SystemLimits {
  /** Maximum number of open files and sockets. */
  readonly openFiles: number;
  /** Memory of the host, or of the container if that is less, in bytes. */
  readonly memoryBytes: number;
}

/** Returns the resource limits of this process. */
export function systemLimits(): SystemLimits {
  // Without a container limit, this is 0 or larger than the total memory.
  const container = process.constrainedMemory() ?? 0;
  return {
    openFiles: openFilesInProc() ?? openFilesInReport() ?? Infinity,
    memoryBytes: container > 0 ? Math.min(container, totalmem()) : totalmem(),
  };
}

/** Returns the open-file limit, or undefined if the system has no `/proc` or sets no limit. */
export function openFilesInProc(): number | undefined {
  const limits = tryOr(() => readFileSync('/proc/self/limits', 'utf8'), '');
  const [, soft] = /^Max open files\s+(\d+)/m.exec(limits) ?? [];
  return soft === undefined ? undefined : Number(soft);
}

/** Reads the open-file limit from Node's diagnostic report, which works on every system but takes about 50 ms. */
function openFilesInReport(): number | undefined {
  const report = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft?: unknown } };
  };
  const soft = report.userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : undefined;
}
