import { inspect } from 'node:util';
import { builtBody } from '../../../src/client/calls/call.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../../../src/client/calls/option-rules.ts';
import type { ClusterChannel } from '../../../src/client/cluster-channel.ts';
import { pickFields } from '../../../src/lib/base/read-fields.ts';

const SENDING = ['command', 'query', 'adminChange', 'adminQuery', 'watch', 'probe', 'ready'] as const;

/** A method may pass on further options, which a channel does not read. */
const CHANNEL_OPTIONS = { command: WRITE_OPTIONS, query: READ_OPTIONS };

/** A call that a client has passed to its channel. */
export interface RecordedRequest {
  readonly method: (typeof SENDING)[number];
  /** Its arguments as text, with the request's body. */
  readonly text: string;
  readonly isAborted: boolean;
}

/** Returns a list to which each later call of the channel is added. `onRequest` runs in the context of that call. */
export function recordRequests(
  channel: ClusterChannel,
  onRequest?: (request: RecordedRequest) => unknown,
): RecordedRequest[] {
  const requests: RecordedRequest[] = [];
  for (const method of SENDING) {
    const send = channel[method].bind(channel) as (...given: unknown[]) => unknown;
    const record = (...given: unknown[]): unknown => {
      const hasBody = method === 'command' || method === 'query';
      const shown = hasBody
        ? [
            given[0],
            bodyOf(given[1] as () => unknown),
            pickFields(given[2] as object, CHANNEL_OPTIONS[method]),
          ]
        : given.slice(0, 2);
      const isAborted = given.some((each) => Object(each).signal?.aborted === true);
      const request = { method, text: inspect(shown, { depth: 8 }), isAborted };
      requests.push(request);
      onRequest?.(request);
      return send(...given);
    };
    Object.assign(channel, { [method]: record });
  }
  return requests;
}

function bodyOf(make: () => unknown): unknown {
  try {
    return builtBody(make());
  } catch (error) {
    return String(error);
  }
}
