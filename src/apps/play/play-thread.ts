import type { MessagePort } from 'node:worker_threads';
import { InteractiveRun, type InteractiveRunOptions } from './interactive-run.ts';
import type { ThreadRequest, ThreadReply } from './run-thread.ts';

const HEARTBEAT_INTERVAL_MS = 500;

const now = (): number => performance.now();

/** Runs inside the worker thread, and controls a run according to the requests that arrive on a port. */
export function serveRun(port: MessagePort, options: Omit<InteractiveRunOptions, 'now' | 'onAlive'>): void {
  const send = (reply: ThreadReply): void => port.postMessage(reply, []);
  let aliveMs = now();
  const onAlive = (): void => {
    if (now() < aliveMs + HEARTBEAT_INTERVAL_MS) return;
    aliveMs = now();
    send({});
  };
  // Reports readiness before creating the run, so that a state machine that loops at startup is terminated after
  // `silentMs` rather than the longer `startMs`.
  send({ isReady: true });
  const run = new InteractiveRun({ ...options, now, onAlive });
  port.on('message', (request: ThreadRequest) => {
    if (request.kind === 'look') send({ answer: { news: run.poll(request.passedMs, request) } });
    else send({ answer: { said: run.execute(request.order) } });
  });
}
