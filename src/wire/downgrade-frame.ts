import { type Requests, versionNeeded, withoutNewerFields } from '../core/machine/framework/requests.ts';
import { BUILT_IN_REQUESTS, COMPARING, isBatch } from '../core/machine/root/built-in-requests.ts';
import { TXN } from '../core/machine/root/txn/txn-requests.ts';
import { isObject } from '../lib/base/is-object.ts';
import { FIRST_VERSION, SINCE } from '../lib/base/version.ts';
import { hasExtendedWatchOptions, withoutExtendedWatchOptions } from './extended-watch-options.ts';
import type { ClientFrame } from './frames.ts';
import { setSendField } from './set-send-field.ts';

/** Returns the minimum protocol version that a node must support to accept this frame. */
export function requiredVersionOf(frame: ClientFrame): number {
  if (frame.kind === 'skip-entry') return SINCE.skippedEntries;
  if (frame.kind === 'member-check') return SINCE.dryRuns;
  if (frame.kind === 'watch') {
    return Math.max(
      hasExtendedWatchOptions(frame) ? SINCE.watchOptions : FIRST_VERSION,
      sinceOf(frame.machine),
    );
  }
  if (frame.kind === 'command' && isBatch(frame.machine, frame.body)) return SINCE.batches;
  const request = requestIn(frame);
  if (request === undefined) return FIRST_VERSION;
  const { requests, body } = request;
  return Math.max(versionNeeded(requests, body), requests.name === TXN ? partsSince(body) : FIRST_VERSION);
}

/** Returns the version from which nodes run a state machine. */
function sinceOf(machine: unknown): number {
  return BUILT_IN_REQUESTS.get(String(machine))?.since ?? FIRST_VERSION;
}

/** Returns the version from which nodes run the state machines that an unvalidated transaction uses. */
function partsSince(part: unknown): number {
  if (!isObject(part)) return FIRST_VERSION;
  const isCommand = part['kind'] === 'command';
  const requests = isCommand
    ? BUILT_IN_REQUESTS.get(String(part['machine']))
    : COMPARING.get(String(part['target']));
  const request = isCommand ? part['body'] : part;
  if (requests?.nestedSince !== undefined && isObject(request)) return versionNeeded(requests, request);
  if (isCommand) return sinceOf(part['machine']);
  const parts = [part['compare'], part['success'], part['failure']].flat();
  return parts.reduce<number>((since, each) => Math.max(since, partsSince(each)), FIRST_VERSION);
}

/** Downgrades a frame to an earlier protocol version, by removing the newer features that the request does not need. */
export function downgradeFrame(frame: ClientFrame, version: number): ClientFrame {
  if (frame.kind === 'watch')
    return version < SINCE.watchOptions ? withoutExtendedWatchOptions(frame) : frame;
  const request = requestIn(frame);
  if (request === undefined) return frame;
  const { requests, body: given } = request;
  let older: unknown = given;
  if (version < SINCE.generatedIds) older = setSendField(requests.name, older, 'generatedId', undefined);
  if (version < SINCE.traceContext) older = setSendField(requests.name, older, 'traceparent', undefined);
  const body = withoutNewerFields(requests, older as object, version);
  return body === given ? frame : ({ ...frame, body } as ClientFrame);
}

/** Returns the request in a frame for a built-in state machine. Undefined for other frames and malformed requests. */
function requestIn(frame: ClientFrame): { readonly requests: Requests; readonly body: object } | undefined {
  if (frame.kind !== 'command' && frame.kind !== 'query') return undefined;
  const { machine, body } = frame;
  const requests = BUILT_IN_REQUESTS.get(machine);
  return requests === undefined || !isObject(body) ? undefined : { requests, body };
}
