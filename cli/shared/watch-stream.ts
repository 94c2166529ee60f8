import type { Client } from '../../src/client/client.ts';
import type { ConnectionEvent } from '../../src/client/options.ts';
import { type DataFlags, withClient } from '../connection/data-command.ts';
import { context } from '../context.ts';
import { note, releaseWarnings } from '../output/output.ts';

/** Prints or handles an event. Returning an exit status stops the watch. */
export type WatchEventHandler<Event> = (
  event: Event,
  signal: AbortSignal,
) => void | Promise<number | undefined>;

/** Opens a watch that is cancelled when the signal is aborted. */
export type OpenWatch<Event> = (client: Client, signal: AbortSignal) => AsyncIterable<Event>;

/**
 * Handles each event as it arrives, until Ctrl-C. Only the first connection has a timeout. If a later connection is
 * lost, the watch reports that and waits indefinitely for the cluster.
 */
export function streamEvents<Event>(
  flags: DataFlags,
  open: OpenWatch<Event>,
  take: WatchEventHandler<Event>,
): Promise<void> {
  const reporter = new WatchConnectionReporter();
  return withClient(
    flags,
    async ({ client, call, signal }) => {
      const events = open(client, signal);
      await client.ready(call);
      releaseWarnings();
      reporter.begin();
      if (context().stdout.isTTY && flags.json !== true) note('Watching until Ctrl-C.');
      for await (const event of events) {
        const status = await take(event, signal);
        if (status === undefined) continue;
        context().setExitStatus(status);
        return;
      }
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
