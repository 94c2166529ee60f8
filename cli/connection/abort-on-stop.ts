import type { Client } from '../../src/client/client.ts';
import { RESTART_EXIT_CODE } from '../../src/service/store-replaced.ts';
import { context } from '../context.ts';
import { EXIT } from '../output/exit-status.ts';
import { note } from '../output/output.ts';

/**
 * Returns a controller for a long-running command. It is aborted by a stop signal, or once a restored cluster has
 * replaced the client's. A second stop signal exits immediately.
 */
export function abortOnStop(client: Client): AbortController {
  const stopping = abortWhenReplaced(client);
  context().onStopSignal((_, isAgain) => {
    if (isAgain) context().exit(EXIT.interrupted);
    stopping.abort();
  });
  return stopping;
}

/**
 * Returns a controller that is aborted once a restored cluster has replaced the client's. The command must then end,
 * without calling the lost cluster, and exits with status 1.
 *
 * @param signal - also aborts the controller
 */
export function abortWhenReplaced(client: Client, signal?: AbortSignal): AbortController {
  const stopping = new AbortController();
  if (signal?.aborted === true) stopping.abort();
  signal?.addEventListener('abort', () => stopping.abort());
  void client.replaced.then(({ message }) => {
    note(`${message}. This process is exiting so that it can be restarted.`);
    context().setExitStatus(RESTART_EXIT_CODE);
    stopping.abort();
  });
  return stopping;
}
