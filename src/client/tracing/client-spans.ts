/** The client's spans, by OpenTelemetry's semantic conventions for databases and for messaging. */

import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import { QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { setSendField } from '../../wire/set-send-field.ts';
import { binaryText } from '../bytes.ts';
import { kindOfBody, type Reply } from '../calls/call.ts';
import { collectionError, isCollectionRefusal } from '../collection/collection-errors.ts';
import {
  inSpan,
  noteFailure,
  type Span,
  type SpanOptions,
  startSpan,
  traceparentOf,
} from './open-telemetry.ts';

/** Sends a command or query. */
export type Submit<T> = (body: () => unknown, shape: (reply: Reply) => T) => Promise<T>;

/** Calls that clients repeat in the background. Each would start a trace, or extend one for ever. */
const BACKGROUND_CALL =
  /^(kvorum-queue (receive|leave|extend|report|acknowledge-all)|kvorum-lease keep-alive|registry heartbeat)$/;

/** Submits a call in a span, which the messages that it sends get as their parent. */
export async function submitInSpan<T>(
  machine: string,
  body: () => unknown,
  shape: (reply: Reply) => T,
  submit: Submit<T>,
): Promise<T> {
  let span: Span | undefined;
  let isMade = false;
  const tracedBody = (): unknown => {
    const made = body();
    isMade = true;
    if (BACKGROUND_CALL.test(`${machine} ${kindOfBody(made)}`)) return made;
    span ??= startSpan(callSpan(machine, made));
    return setSendField(machine, made, 'traceparent', span && traceparentOf(span));
  };
  const fail = (error: unknown): void => {
    if (error instanceof StoreError) span?.setAttributes({ 'db.response.status_code': error.code });
    if (span !== undefined) noteFailure(error, span);
  };
  try {
    return await submit(tracedBody, (reply) => {
      // A collection throws for a refusal only after the call. It resends a write that lacked the definition.
      const { result } = reply;
      if (machine === COLLECTIONS && isCollectionRefusal(result) && result.reason !== 'undefined')
        fail(collectionError(result));
      return shape(reply);
    });
  } catch (error) {
    // An overloaded client refuses a call before it makes the body.
    if (!isMade) span = startSpan(callSpan(machine, undefined));
    fail(error);
    throw error;
  } finally {
    span?.end();
  }
}

/** Describes all attempts of `transact`. */
export function transactSpan(): SpanOptions {
  const attributes = { 'db.system.name': 'kvorum', 'db.operation.name': 'transact' };
  return { name: 'transact', kind: 'internal', attributes };
}

/** Describes one delivery of a job or a run to a worker. */
export function processSpan(
  queue: string,
  { id, traceparent }: { readonly id: number; readonly traceparent: string | undefined },
): SpanOptions {
  const attributes = {
    'messaging.system': 'kvorum',
    'messaging.operation.name': 'process',
    'messaging.operation.type': 'process',
    'messaging.destination.name': queue,
    'messaging.message.id': String(id),
  };
  return { name: `process ${queue}`, kind: 'consumer', attributes, sender: { traceparent } };
}

/** Runs one attempt at a step, or at its undo, in a span. */
export function inStepSpan<Result>(
  role: 'step' | 'undo',
  step: string,
  attempt: number,
  action: () => Result,
): Result | Promise<Awaited<Result>> {
  const describe = (): SpanOptions => ({
    name: `${role} ${step}`,
    kind: 'internal',
    attributes: { 'kvorum.step.attempt': attempt },
  });
  return inSpan(describe, action);
}

function callSpan(machine: string, body: unknown): SpanOptions {
  const { collection, queue } = Object(body) as { readonly collection?: unknown; readonly queue?: unknown };
  // In a custom state machine, fields with these names are the application's values.
  const target = machine === COLLECTIONS ? collection : machine === QUEUES ? queue : undefined;
  const name = typeof target === 'string' ? binaryText(target) : undefined;
  const operation = kindOfBody(body);
  const namespace = machine.replace(/^kvorum-/, '');
  const attributes = {
    'db.system.name': 'kvorum',
    'db.namespace': namespace,
    'db.operation.name': operation,
    'db.collection.name': name,
  };
  const nameParts = new Set([operation ?? namespace, name ?? namespace]);
  return { name: [...nameParts].join(' '), kind: 'client', attributes };
}
