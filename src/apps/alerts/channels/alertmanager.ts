import type { Message } from '../message.ts';
import type { AlertChannel } from './alert-channel.ts';
import { postJson } from './post-json.ts';

/** Time in ms after which Alertmanager resolves an alert that is not refreshed. */
const ALERT_TTL_MS = 300_000;

/** Pushes alerts to Prometheus' Alertmanager, which decides whom to notify. */
export function alertmanager(url: URL): AlertChannel {
  const endpoint = new URL(url);
  if (!endpoint.pathname.endsWith('/api/v2/alerts'))
    endpoint.pathname = `${endpoint.pathname.replace(/\/$/, '')}/api/v2/alerts`;
  const push = (messages: readonly Message[], signal: AbortSignal): Promise<void> =>
    postJson(endpoint, JSON.stringify(messages.map(alertOf)), { signal });
  return {
    name: `alertmanager ${url.host}`,
    send: (message, signal) => push([message], signal),
    refresh: (open, signal) => (open.length === 0 ? Promise.resolve() : push(open, signal)),
  };
}

function alertOf(message: Message): object {
  const { cluster, clusterId, name, subject, severity, text, since, until, next } = message;
  const nowMs = Date.now();
  // Clamp times to now: a node's clock may be ahead, and a future end time would keep the alert open until then.
  const clampToNow = (time: string): string => new Date(Math.min(nowMs, Date.parse(time))).toISOString();
  return {
    labels: {
      alertname: name,
      cluster,
      // `cluster_id` keeps clusters with the same name apart, because Alertmanager merges alerts with equal labels.
      ...(clusterId !== cluster && { cluster_id: clusterId }),
      severity,
      ...(subject !== '' && { subject }),
    },
    annotations: { summary: text, ...(next !== undefined && { next }) },
    startsAt: clampToNow(since),
    endsAt: until === undefined ? new Date(nowMs + ALERT_TTL_MS).toISOString() : clampToNow(until),
  };
}
