import { dirname } from 'node:path';
import { InvariantError } from '../../lib/base/assert.ts';
import { describeThrown } from '../../lib/base/describe-thrown.ts';
import type { EventLog } from '../../node/event-log.ts';

/** The libraries that npm installs for Kvorum, with their dependencies. */
const LIBRARIES = /node_modules[\\/](?:(?:classic-|abstract-)?level|level-\w+|@node-rs)[\\/]/;
/** A line of a stack trace that names a file: not Node.js itself, and not a built-in function. */
const FILE_FRAME = /^\s+at (?:.*? \(|async )?((?:file:\/\/|\/|[A-Za-z]:\\).*):\d+:\d+\)?$/gm;

/** Minimum interval between two log lines, in ms. */
const LOG_INTERVAL_MS = 10_000;

/** Returns a function for `uncaughtExceptionMonitor`, which returns true if it has logged the error and prevented the exit. */
export function surviveUserErrors(
  log: EventLog,
): (error: unknown, origin: NodeJS.UncaughtExceptionOrigin) => boolean {
  let loggedMs = -Infinity;
  return (error, origin) => {
    if (!isUserCodeFailure(error, origin)) return false;
    // Add a listener for this one error, because Node.js exits on an uncaught error only if there is no listener.
    process.once('uncaughtException', () => undefined);
    if (performance.now() - loggedMs < LOG_INTERVAL_MS) return true;
    loggedMs = performance.now();
    log.error('uncaught error in a machine module', describeThrown(error));
    return true;
  };
}

/**
 * Whether an uncaught error comes from a timer, callback or promise of a state machine's module. The node can continue
 * after it, because it interrupted none of the node's own work: the node catches what its calls of that module throw.
 */
function isUserCodeFailure(error: unknown, origin: NodeJS.UncaughtExceptionOrigin): boolean {
  try {
    if (error instanceof InvariantError) return false;
    // Kvorum throws only `Error` objects, so any other value comes from user code.
    if (!(error instanceof Error)) return true;
    const files = filesIn(error);
    // A rejection whose stack names no file comes from a Node.js API, such as `fetch`. Kvorum awaits all its own calls,
    // so user code made this one.
    if (files.length === 0) return origin === 'unhandledRejection';
    const own = dirname(filesIn(new Error('here'))[0] ?? '');
    return files.some((file) => dirname(file) !== own && !LIBRARIES.test(file));
  } catch {
    return true;
  }
}

function filesIn({ stack = '' }: Error): readonly string[] {
  return Array.from(stack.matchAll(FILE_FRAME), ([, file = '']) => file);
}
