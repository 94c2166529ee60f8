import { type CallContext, type EtcdCall, stream } from '../calls/etcd-call.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { WatchStream } from './watch-stream.ts';

/** Interval in ms between progress notifications of an idle watch. etcd's default is 10 minutes; `kubeadm` sets 5 s. */
const PROGRESS_INTERVAL_MS = 5_000;

export const WATCH_CALLS: readonly EtcdCall[] = [
  stream({
    name: 'etcdserverpb.Watch/Watch',
    path: '/v3/watch',
    request: 'WatchRequest',
    response: 'WatchResponse',
    handle: watch,
  }),
];

/** Serves the watches of one stream until the caller disconnects, even after the caller has closed its sending side. */
async function watch(
  requests: AsyncIterable<Message<'WatchRequest'>>,
  send: (response: Draft<'WatchResponse'>) => Promise<void>,
  context: CallContext,
): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  let watches: WatchStream | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      const { signal } = context;
      if (signal.aborted) return resolve();
      signal.addEventListener('abort', () => resolve(), { once: true });
      const open = new WatchStream(context, send, reject);
      watches = open;
      timer = setInterval(() => open.notify(), PROGRESS_INTERVAL_MS);
      takeAll(requests, open).catch(reject);
    });
  } finally {
    clearInterval(timer);
    watches?.close();
  }
}

async function takeAll(
  requests: AsyncIterable<Message<'WatchRequest'>>,
  watches: WatchStream,
): Promise<void> {
  for await (const request of requests) await watches.handle(request);
}
