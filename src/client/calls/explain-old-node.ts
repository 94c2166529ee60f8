import { versionNeeded } from '../../core/machine/framework/requests.ts';
import { BUILT_IN_REQUESTS } from '../../core/machine/root/built-in-requests.ts';
import { TXN } from '../../core/machine/root/txn/txn-requests.ts';
import { isDryRun } from '../../core/machine/root/versions/machines-requests.ts';
import { KV_REQUESTS } from '../../core/machine/store/kv/kv-requests.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { FIRST_VERSION } from '../../lib/base/version.ts';
import type { ErrorFrame } from '../../wire/client-frames.ts';
import type { Link } from '../connections/link.ts';
import { type Call, isWrite, type QueryPayload } from './call.ts';

/**
 * A node cannot parse a request of a later protocol than its own, and responds with BAD_REQUEST. Turns that response
 * into VERSION_UNSUPPORTED, which an upgraded node of the same cluster sends. Returns any other frame as it is.
 */
export function explainOldNode(frame: ErrorFrame, call: Call, link: Link | undefined): ErrorFrame {
  if (frame.code !== 'BAD_REQUEST' || link === undefined) return frame;
  const body = isWrite(call) ? call.body : (call.body as QueryPayload | undefined)?.body;
  const needed = protocolNeeded({ machine: call.machine, body });
  if (needed <= link.protocol) return frame;
  const message = `this request needs version ${needed}, but node ${link.nodeId} supports only ${link.protocol}`;
  return { ...frame, code: 'VERSION_UNSUPPORTED', message };
}

function protocolNeeded({ machine, body }: Pick<Call, 'machine' | 'body'>): number {
  if (isDryRun(machine, body) && Array.isArray(body.commands))
    return Math.max(FIRST_VERSION, ...body.commands.filter(isObject).map(requestVersion));
  return requestVersion({ machine, body });
}

/** The request has not been validated. */
function requestVersion({ machine, body }: { readonly machine?: unknown; readonly body?: unknown }): number {
  const requests = BUILT_IN_REQUESTS.get(machine as string);
  if (requests === undefined || !isObject(body)) return FIRST_VERSION;
  const operations = machine === TXN ? [body['success'], body['failure']].flat().filter(isObject) : [];
  return operations.reduce(
    (needed, operation) => Math.max(needed, operationVersion(operation)),
    versionNeeded(requests, body),
  );
}

function operationVersion(operation: { readonly kind?: unknown; readonly machine?: unknown }): number {
  if (operation.kind === 'command') return requestVersion(operation);
  return requestVersion({ machine: operation.kind === 'txn' ? TXN : KV_REQUESTS.name, body: operation });
}
