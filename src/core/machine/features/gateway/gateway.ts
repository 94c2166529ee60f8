import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import type { Applied, At } from '../../framework/machine.ts';
import {
  DOCUMENTS_MAX,
  GATEWAY_REQUESTS,
  type GatewayCommand,
  type GatewayQuery,
  type GatewayQueryResult,
  type GatewayResult,
  type SettingsRevision,
  type StoredSettings,
} from './gateway-requests.ts';

/**
 * The state machine `kvorum-gateway` stores the configuration of all gateways as one document. The document is replaced
 * as a whole, by compare-and-swap on the live revision. Recent documents are retained for rollback.
 *
 * Records, by key:
 * - `r/<revision>`: who applied the revision, and when
 * - `d/<revision>`: the revision's document
 */
export const gateway: MachineOf<typeof GATEWAY_REQUESTS> = defineBuiltInMachine(GATEWAY_REQUESTS, {
  apply: applyGateway,
  query: queryGateway,
  usesReserve: () => true,
});

const EVENT_KEY = 'settings';

function applyGateway(records: Records, command: GatewayCommand, at: At): Applied<GatewayResult> {
  const live = liveRevision(records);
  if (command.base !== live) return createRefusal('base-changed', live);
  const restored = command.kind === 'rollback' ? command.revision : undefined;
  const document = command.kind === 'apply' ? command.document : readDocument(records, command.revision);
  if (document === undefined) return createRefusal('unknown-revision', live);
  if (document === readDocument(records, live))
    return { result: { kind: 'live', revision: live, changed: false }, events: [] };
  const { author, message } = command;
  const described: SettingsRevision = {
    revision: live + 1,
    author,
    message,
    appliedMs: at.wallMs,
    ...(restored === undefined ? {} : { restored }),
  };
  records.put(keyOf('r', described.revision), described);
  records.put(keyOf('d', described.revision), document);
  deleteRevision(records, described.revision - DOCUMENTS_MAX);
  return {
    result: { kind: 'live', revision: described.revision, changed: true },
    events: [{ kind: 'applied', key: EVENT_KEY, value: { ...described, document } }],
  };
}

function createRefusal(
  reason: Extract<GatewayResult, { kind: 'refused' }>['reason'],
  revision: number,
): Applied<GatewayResult> {
  return { result: { kind: 'refused', reason, revision }, events: [] };
}

function queryGateway(records: ReadRecords, query: GatewayQuery): GatewayQueryResult {
  if (query.kind === 'history') {
    const found = records.range<SettingsRevision>('r/', 'r0', { reverse: true });
    return { kind: 'history', revisions: Array.from(found, ([, described]) => described) };
  }
  const revision = query.revision ?? liveRevision(records);
  const described = records.get<SettingsRevision>(keyOf('r', revision));
  const document = readDocument(records, revision);
  if (described === undefined || document === undefined) return { kind: 'settings' };
  const settings: StoredSettings = { ...described, document };
  return { kind: 'settings', settings };
}

/** Returns the revision of the live configuration; 0 if there is none. */
function liveRevision(records: ReadRecords): number {
  const [last] = records.range<SettingsRevision>('r/', 'r0', { reverse: true, limit: 1 });
  return last?.[1].revision ?? 0;
}

function readDocument(records: ReadRecords, revision: number): string | undefined {
  return records.get<string>(keyOf('d', revision));
}

function deleteRevision(records: Records, revision: number): void {
  records.delete(keyOf('r', revision));
  records.delete(keyOf('d', revision));
}

/** Returns a record key. Keys sort in revision order. */
function keyOf(kind: 'r' | 'd', revision: number): string {
  return `${kind}/${orderedKey(revision)}`;
}
