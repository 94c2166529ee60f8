import type { Client } from '../../src/client/client.ts';
import type { ConnectionEvent } from '../../src/client/options.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { AbortScope } from '../../src/lib/process/abort-scope.ts';
import { durationText } from '../../src/lib/text/duration.ts';
import { type CliContext, type DataFlags, withClient } from '../connection/data-command.ts';
import { context } from '../context.ts';
import { note, releaseWarnings } from '../output/output.ts';

/** Flags of a command that follows events. */
export interface StreamFlags extends DataFlags {
  /** Time in ms after which the command fails with TIMEOUT. A handler that has begun may finish. */
  readonly wait?: number;
}

/** Prints or handles an event. Returning an exit status stops the watch. Calls with `call` end with the wait. */
export type WatchEventHandler<Event> = (event: Event, cli: CliContext) => void | Promise<number | undefined>;

/** Opens a watch that is cancelled when the signal is aborted. */
export type OpenWatch<Event> = (client: Client, signal: AbortSignal) => AsyncIterable<Event>;

/**
 * Handles each event as it arrives, until Ctrl-C. Only the first connection has a timeout. If a later connection is
 * lost, the watch reports that and waits indefinitely for the cluster.
 */
export function streamEvents<Event>(
  flags: StreamFlags,
  open: OpenWatch<Event>,
  take: WatchEventHandler<Event>,
): Promise<void> {
  const reporter = new WatchConnectionReporter();
  return withClient(
    flags,
    async ({ client, call, signal }) => {
      const { wait: waitMs = Infinity } = flags;
      using waiting = new AbortScope(signal).abortAfter(waitMs);
      const hasTimedOut = (): boolean => waiting.signal.aborted && !signal.aborted;
      try {
        const events = open(client, waiting.signal);
        await client.ready({ ...call, signal: waiting.signal });
        releaseWarnings();
        reporter.begin();
        if (context().stdout.isTTY && flags.json !== true) note('Watching until Ctrl-C.');
        const cli = { client, signal, call: { signal: waiting.signal, timeoutMs: Infinity } };
        for await (const event of events) {
          if (hasTimedOut()) break;
          const status = await take(event, cli);
          if (status !== undefined) return context().setExitStatus(status);
        }
      } catch (error) {
        if (!hasTimedOut()) throw error;
      }
      if (!hasTimedOut()) return;
      const advice = 'The watch ends successfully only once it reaches its --limit.';
      const message = `the wait of ${durationText(waitMs)} has expired`;
      throw new StoreError('TIMEOUT', message, { advice, outcome: 'not-applied' });
    },
    (event) => reporter.onConnection(event),
  );
}

/** Reports on stderr when the connection is lost, and when the watch resumes. */
class WatchConnectionReporter {
  #begun = false;
  #lost = false;

  begin(): void {
    this.#begun = true;
  }

  onConnection(event: ConnectionEvent): void {
    if (!this.#begun) return;
    if (event.kind === 'disconnected') {
      this.#lost = true;
      note(`lost the connection to ${event.endpoint} (${event.reason}); looking for the leader`);
    } else if (event.kind === 'connected' && event.leader) {
      note(`${this.#lost ? 'watching again' : 'the watch has moved'}, connected to ${event.endpoint}`);
      this.#lost = false;
    }
  }
}
