import { writeSync } from 'node:fs';
import { describeOutdatedNodeJs } from '../../src/lib/process/outdated-node-js.ts';
import { EXIT } from './exit-status.ts';

/** Exits with an error on an unsupported Node.js. It prints the error itself, since that version may not parse the rest. */
export function exitOnOutdatedNodeJs(): void {
  const message = describeOutdatedNodeJs();
  if (message === undefined) return;
  writeSync(2, `error: ${message} (CONFIG_INVALID)\n`);
  process.exit(EXIT.badUsage);
}
