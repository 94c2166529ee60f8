/**
 * Reasons tell errors with the same code apart, and kinds do so for alarms. Nodes of earlier releases send only a code
 * and a text, and their clients read it, so these texts never change. This is the only module that looks for them.
 */

import type { AlarmKind } from './alarm-kind.ts';

export type ErrorReason =
  | 'unauthenticated' // the cluster requires credentials, and the client has none
  | 'anonymous-denied' // the client has no credentials, and anonymous users lack this permission
  | 'no-role' // the credentials are valid, but their user has no permission at all
  | 'no-delegation' // a server may not act on behalf of this user
  | 'changed-twice' // a transaction changes a key twice
  | 'skipped' // an operator has skipped the command
  | 'no-signer' // the node lacks the key of the CA
  | 'no-number' // the value of a counter is not an integer
  | 'provisional-denial' // a node refuses credentials by its own state, which it could not confirm with a quorum
  | 'untrusted-node' // the client refuses the certificate of a node, and not the node that of the client
  | 'no-status' // no node has reported its status
  | `${'unknown' | 'recreated' | 'recovered' | 'related' | 'other'}-cluster` // the verdict of `compareClusters`
  | 'other-project'; // something other than the project's cluster has its port

export const UNAUTHENTICATED = 'this cluster requires authentication';
export const MAY_NOT = 'may not';
export const NO_ROLE = 'has no role that allows anything';
export const NO_DELEGATION = 'cannot act on behalf of';
export const CHANGED_TWICE = 'a transaction changes a key only once';
export const SKIPPED_MESSAGE = 'an operator skipped this command, because it exceeded the time limit';
export const NO_SIGNER = 'no node has the key of the CA: start one with --ca-key';
export const IS_SLOW = ' is slow: ';
export const CA_EXPIRY_PREFIX = 'the CA of the cluster ends';

export const CANNOT_AUTHENTICATE = 'this node cannot authenticate you right now';
export const LACKS_STATE = 'the node is waiting for its state, so try another one';

/** Derives the reason of a node's error; undefined if its code says it all. */
export function decodeReason({
  code,
  message,
}: {
  readonly code: string;
  readonly message: string;
}): ErrorReason | undefined {
  switch (code) {
    case 'DENIED':
      if (message.startsWith(UNAUTHENTICATED)) return 'unauthenticated';
      if (message.includes(NO_DELEGATION)) return 'no-delegation';
      if (message.includes(`anonymous ${MAY_NOT} `)) return 'anonymous-denied';
      return message.endsWith(NO_ROLE) ? 'no-role' : undefined;
    case 'BAD_REQUEST':
      return message.includes(CHANGED_TWICE) ? 'changed-twice' : undefined;
    case 'MACHINE_FAILED':
      return message === SKIPPED_MESSAGE ? 'skipped' : undefined;
    case 'CONFIG_INVALID':
      return message === NO_SIGNER ? 'no-signer' : undefined;
    case 'NO_LEADER':
      return message.startsWith(CANNOT_AUTHENTICATE) && !message.endsWith(LACKS_STATE)
        ? 'provisional-denial'
        : undefined;
    default:
      return undefined;
  }
}

interface ReportedAlarm {
  readonly code: string;
  readonly message: string;
  readonly kind?: AlarmKind;
  readonly subject?: number;
}

/** The fields of a node's status that classify its alarms. */
interface AlarmReport {
  readonly nodeId: number;
  readonly alarms: readonly ReportedAlarm[];
  readonly counts: Readonly<Record<string, number>>;
}

export interface ClassifiedAlarm extends Required<ReportedAlarm> {
  /** The node that has raised the alarm. Unless it names another, it is also the `subject`. */
  readonly reporter: number;
}

/** Returns the alarms of a node of any release, with their kinds and subjects. */
export function classifyAlarms({ nodeId, alarms, counts }: AlarmReport): readonly ClassifiedAlarm[] {
  return alarms.map((alarm, at) => {
    const kind = alarm.kind ?? decodeAlarmKind(alarm, at, counts);
    const namesNode = kind === 'node-unreachable' || kind === 'node-behind';
    const [, named = nodeId] = (namesNode && /^node (\d+)\b/.exec(alarm.message)) || [];
    return { ...alarm, kind, subject: alarm.subject ?? Number(named), reporter: nodeId };
  });
}

/** The kind of an alarm before release 0.19, unless its position or text shows another. */
const KIND_BY_CODE: Readonly<Record<string, AlarmKind>> = {
  BACKUP_LATE: 'backup-late',
  CERTIFICATE_REFUSED: 'certificate',
  INDEX_FAILED: 'index-failed',
  LEARNER_BEHIND: 'node-behind',
  LOG_CORRUPT: 'log-damaged',
  MACHINE_FAILED: 'machine-failed',
  NO_SPACE: 'disk-full',
  STATE_CORRUPT: 'state-damaged',
  TIMEOUT: 'leader-distant',
  UNPROTECTED: 'unprotected',
  UNREACHABLE: 'node-unreachable',
};

function decodeAlarmKind(
  { code, message }: ReportedAlarm,
  position: number,
  { storeAlarms = 0, quotaAlarms = 0 }: AlarmReport['counts'],
): AlarmKind {
  if (position < storeAlarms) return 'store-full';
  if (position < storeAlarms + quotaAlarms) return 'quota-full';
  if (code === 'CERTIFICATE_REFUSED' && message.startsWith(CA_EXPIRY_PREFIX)) return 'ca-expiry';
  if (code === 'TIMEOUT' && message.includes(IS_SLOW)) return 'node-slow';
  return KIND_BY_CODE[code] ?? (message.startsWith('the query ') ? 'query-slow' : 'rate-limited');
}
