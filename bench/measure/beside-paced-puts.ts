import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { PacedResult } from './paced-load.ts';

/** Runs `action` while a client in another process puts keys at a fixed rate. Returns that client's latency. */
export async function besidePacedPuts(
  endpoints: readonly string[],
  perSecond: number,
  action: () => Promise<void>,
): Promise<PacedResult> {
  const result = await besidePacedCalls(endpoints, { perSecond, getEvery: Infinity }, action);
  if (result.failures > 0) throw new Error(`${result.failures} puts of the other client failed`);
  return result;
}

/** Like `besidePacedPuts`, but one call in `getEvery` is a get, and failures are only counted. */
export async function besidePacedCalls(
  endpoints: readonly string[],
  { perSecond, getEvery }: { readonly perSecond: number; readonly getEvery: number },
  action: () => Promise<void>,
): Promise<PacedResult> {
  const program = fileURLToPath(new URL('paced-writer.ts', import.meta.url));
  const child = fork(program, [String(perSecond), String(getEvery), ...endpoints]);
  const exited = new AbortController();
  child.once('exit', () => exited.abort(new Error('the other client has exited')));
  const reply = async (): Promise<unknown> => (await once(child, 'message', { signal: exited.signal }))[0];
  try {
    await reply();
    await action();
    child.send('stop');
    return (await reply()) as PacedResult;
  } finally {
    child.kill();
  }
}
