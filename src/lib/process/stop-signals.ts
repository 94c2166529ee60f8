/** Handles the signals that stop a process (graceful shutdown), for all services and commands. */
import { EventEmitter } from 'node:events';
import { closeSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { isatty } from 'node:tty';
import { areAncestorsAlive, npmAncestors } from './npm-ancestors.ts';

export type StopSignal = 'SIGTERM' | 'SIGINT' | 'SIGHUP';

const ALL: readonly StopSignal[] = ['SIGTERM', 'SIGINT', 'SIGHUP'];
/** Time in ms after which the process exits once its service has stopped, even if something else keeps it alive. */
const FORCED_EXIT_MS = 5_000;
/**
 * Interval in ms between checks that npm is alive. It is short because in a container, a command has only half a second
 * left after its shell exits.
 */
const POLL_INTERVAL_MS = 100;
/**
 * Time in ms to wait for a SIGHUP after npm has exited. A closing terminal terminates npm first, then signals this process.
 */
const HANGUP_MS = 50;
/**
 * Under npm, a repeated signal within this many ms is a duplicate: a terminal or service manager signals all processes,
 * and npm also forwards its own copy.
 */
const DUPLICATE_SIGNAL_MS = 1_000;

class ProcessSignals {
  /** Signal listeners of all services and workers. They are not added to `process`, which warns of a leak above ten. */
  readonly #listeners = new EventEmitter().setMaxListeners(0);
  readonly #forward = (signal: NodeJS.Signals): void => void this.#listeners.emit(signal, signal);
  #isPrepared = false;
  #hasTerminal = false;
  #hasNpm = false;
  #isStopRequested = false;
  #hangupMs = -Infinity;

  prepare(): void {
    if (this.#isPrepared) return;
    this.#isPrepared = true;
    this.#hasTerminal = hasTerminal();
    // Without a terminal, ignore SIGHUP and only record its time. Node does not keep `nohup`'s setting to ignore it.
    if (!this.#hasTerminal) process.on('SIGHUP', () => (this.#hangupMs = performance.now()));
    else releaseClosedTerminalAtExit();
    const above = npmAncestors();
    this.#hasNpm = above.length > 0;
    if (this.#hasNpm) this.#watchAncestors(above);
  }

  listen(
    signals: readonly StopSignal[],
    handler: (signal: StopSignal, isAgain: boolean) => void,
  ): () => void {
    this.prepare();
    const heard = signals.filter((signal) => signal !== 'SIGHUP' || this.#hasTerminal);
    let firstMs: number | undefined;
    const onSignal = (signal: StopSignal): void => {
      if (signal === 'SIGHUP' && process.listeners(signal).some((each) => each !== this.#forward)) return;
      const nowMs = performance.now();
      const isAgain = firstMs !== undefined;
      firstMs ??= nowMs;
      // Ignore duplicate signals. Like npm, a closing terminal may deliver its SIGHUP twice.
      if (isAgain && (signal === 'SIGHUP' || (this.#hasNpm && nowMs - firstMs < DUPLICATE_SIGNAL_MS))) return;
      this.#isStopRequested = true;
      handler(signal, isAgain);
    };
    for (const signal of heard) {
      // Listens first, since the application's `once` handler is no longer visible after it has run.
      if (this.#listeners.listenerCount(signal) === 0) process.prependListener(signal, this.#forward);
      this.#listeners.on(signal, onSignal);
    }
    return () => {
      for (const signal of heard) {
        this.#listeners.off(signal, onSignal);
        if (this.#listeners.listenerCount(signal) === 0) process.off(signal, this.#forward);
      }
    };
  }

  /** Whether the application handles a signal itself. */
  hasOwnHandler(signal: StopSignal): boolean {
    return process.listeners(signal).filter((each) => each !== this.#forward).length > signalExitCount();
  }

  /** Sends SIGTERM to this process when npm or its shell has exited, unless the cause was a closing terminal. */
  #watchAncestors(above: readonly number[]): void {
    const timer = setInterval(() => {
      if (areAncestorsAlive(above)) return;
      clearInterval(timer);
      setTimeout(() => {
        const hasHungUp = performance.now() - this.#hangupMs < DUPLICATE_SIGNAL_MS;
        if (!hasHungUp && !this.#isStopRequested) process.kill(process.pid, 'SIGTERM');
      }, HANGUP_MS).unref();
    }, POLL_INTERVAL_MS);
    timer.unref();
  }
}

const processSignals = new ProcessSignals();

/** On exit, Node restores the settings of a terminal, and aborts if it has been closed. It skips closed file descriptors. */
function releaseClosedTerminalAtExit(): void {
  const terminals = [0, 1, 2].filter((file) => isatty(file));
  process.once('exit', () => {
    for (const file of terminals.filter((each) => !isatty(each))) {
      try {
        closeSync(file);
      } catch {
        // The application has already closed this file descriptor.
      }
    }
  });
}

/**
 * Returns the number of signal listeners of the package `signal-exit`, versions 4 and 3, which many libraries load. They
 * do nothing while there is another listener, so they do not make the process exit.
 */
function signalExitCount(): number {
  const emitters = [
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
    Reflect.get(process, '__signal_exit_emitter__'),
  ] as readonly ({ readonly count?: number } | undefined)[];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

/** Whether the standard input, output or error of this process is a terminal. */
export function hasTerminal(): boolean {
  return [0, 1, 2].some((file) => isatty(file));
}

/**
 * Sets up signal handling that Node lacks: SIGHUP is ignored unless the process has a terminal, and after `npx` or `npm
 * start`, the exit of npm counts as SIGTERM.
 */
export function prepareSignals(): void {
  processSignals.prepare();
}

/**
 * Calls `handler` for each signal with which a user or a service manager stops this process. SIGHUP is skipped if the
 * application handles it itself. Returns a function that unsubscribes.
 *
 * @param handler - receives the signal, and whether an earlier signal has already arrived
 */
export function onStopSignal(
  handler: (signal: StopSignal, isAgain: boolean) => void,
  signals: readonly StopSignal[] = ALL,
): () => void {
  return processSignals.listen(signals, handler);
}

/** Number of services that are shutting down. */
let stopping = 0;

/**
 * Stops a service. Once the last service has stopped, the process exits when idle.
 *
 * @param isForced - whether the process also exits after 5 s if it is not idle
 */
export function stopAndExit(
  stop: () => Promise<void>,
  { isForced = true }: { readonly isForced?: boolean } = {},
): void {
  stopping++;
  void stop().then(() => {
    if (--stopping > 0) return;
    if (isForced) setTimeout(() => process.exit(), FORCED_EXIT_MS).unref();
    process.off('beforeExit', exitQuietly).on('beforeExit', exitQuietly);
  });
}

/**
 * Exits a process that has nothing left to do. Node would otherwise report a failure if the main module still awaits
 * something, such as a watch event. Does nothing if there are other `beforeExit` listeners, which may have started new work.
 */
function exitQuietly(): void {
  if (process.listenerCount('beforeExit') === 1) process.exit();
}

/**
 * Graceful shutdown: stops a service on a stop signal. The process then exits when idle, or after 5 s at the latest. A
 * second signal terminates the process immediately. If the application has its own handler for the signal, the service
 * stops too, but the application decides when to exit. Returns a function that removes the handlers.
 */
export function stopOnSignals(stop: () => Promise<void>): () => void {
  const forget = onStopSignal((signal, isAgain) => {
    if (!isAgain) {
      stopAndExit(stop, { isForced: !processSignals.hasOwnHandler(signal) });
      return;
    }
    forget();
    // Without a listener, the signal terminates the process.
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  });
  return forget;
}
