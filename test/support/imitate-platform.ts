import { onTestFinished } from 'vitest';

/** Changes `process.platform` until the test finishes. */
export function imitatePlatform(platform: NodeJS.Platform): void {
  const real = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: real }));
}
