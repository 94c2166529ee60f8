import { MISDIRECTED_STATUS } from '../../http/target-field.ts';
import { type FetchDispatcher, sharedConnections } from '../instance-connections.ts';

/** What `fetch` sees in place of 421. */
const STAND_IN_STATUS = 400;

/** `fetch` has `onHeaders(status)` up to undici 7, and `onResponseStart(controller, status)` from then on. */
const STATUS_POSITIONS = { onHeaders: 0, onResponseStart: 1 } as const;

type Handler = Partial<Record<keyof typeof STATUS_POSITIONS, (...values: unknown[]) => unknown>>;

interface Dispatching {
  readonly isMockActive?: boolean | undefined;
  dispatch(options: object, handler: Handler): boolean;
}

/** Calls `fetch`, and hides a status of 421 from it, after which the Fetch standard repeats even a POST. */
export async function fetchOnce(url: string, init: RequestInit): Promise<Response> {
  const pool = (init.dispatcher ?? sharedConnections()) as unknown as Dispatching | undefined;
  if (pool === undefined) return fetch(url, init);
  let isMisdirected = false;
  const hiding: Dispatching = {
    isMockActive: pool.isMockActive,
    dispatch(options, handler) {
      for (const name of ['onHeaders', 'onResponseStart'] as const) {
        const onStatus = handler[name]?.bind(handler);
        if (onStatus === undefined) continue;
        handler[name] = (...values) => {
          isMisdirected = values[STATUS_POSITIONS[name]] === MISDIRECTED_STATUS;
          if (isMisdirected) values[STATUS_POSITIONS[name]] = STAND_IN_STATUS;
          return onStatus(...values);
        };
      }
      return pool.dispatch(options, handler);
    },
  };
  const response = await fetch(url, { ...init, dispatcher: hiding as unknown as FetchDispatcher });
  if (!isMisdirected) return response;
  const { body, statusText, headers } = response;
  return new Response(body, { status: MISDIRECTED_STATUS, statusText, headers });
}
