import { onTestFinished, vi } from 'vitest';

/** Collects the warnings of this process until the test finishes. Node does not print them meanwhile. */
export function captureWarnings(): readonly Error[] {
  const warnings: Error[] = [];
  const printers = process.listeners('warning');
  const collect = (warning: Error): unknown => warnings.push(warning);
  process.removeAllListeners('warning').on('warning', collect);
  onTestFinished(async () => {
    // A warning is emitted in the next tick, and belongs to the test that caused it.
    await new Promise((resolve) => process.nextTick(resolve));
    process.off('warning', collect);
    for (const printer of printers) process.on('warning', printer);
  });
  return warnings;
}

/** Collects what this process writes to stderr until the test finishes, instead of printing it. */
export function captureStderr(): readonly string[] {
  const chunks: string[] = [];
  const write = vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => {
    chunks.push(String(chunk));
    return true;
  });
  onTestFinished(() => write.mockRestore());
  return chunks;
}
