import type { Condition } from '../../../client/alerts/alerts-client.ts';
import {
  ALERT_TEXT_LENGTH_MAX,
  SUBJECT_LENGTH_MAX,
} from '../../../core/machine/features/alerts/alerts-requests.ts';
import { MINUTE_MS } from '../../../lib/base/time-units.ts';
import { shellQuote } from '../../../lib/text/shell-quote.ts';

export interface Rule {
  /** Phrase that describes the problem. */
  readonly means: string;
  readonly severity: Condition['severity'];
  readonly waitMs: number;
  /** Command that shows more details. `SUBJECT` is a placeholder for the alert's subject. */
  readonly next: string;
}

export type ConditionName =
  | 'no-leader'
  | 'majority-at-risk'
  | 'node-down'
  | 'node-cut-off'
  | 'node-slow'
  | 'node-behind'
  | 'node-busy'
  | 'node-damaged'
  | 'machine-failed'
  | 'index-failed'
  | 'disk-full'
  | 'store-full'
  | 'quota'
  | 'clock'
  | 'certificate'
  | 'backup-late'
  | 'service-down'
  | 'service-errors'
  | 'service-slow'
  | 'program-restarts'
  | 'gateway-settings'
  | 'jobs-failed'
  | 'run-missed'
  | 'orders-waiting'
  | 'out-of-stock';

/** Alerts whose subjects are nodes. */
const NODE_ALERT_NAMES = /^(?:node-.*|majority-at-risk|disk-full|clock|certificate)$/;

/** Built-in alert rules, which need no configuration. */
export const ALERT_RULES: Readonly<Record<ConditionName, Rule>> = {
  'no-leader': {
    means: 'the cluster has no leader, so writes are unavailable',
    severity: 'critical',
    waitMs: 10_000,
    next: 'npx kvorum why no-leader',
  },
  'majority-at-risk': {
    means: 'a node is down or partitioned, and one more failure stops all writes',
    severity: 'critical',
    waitMs: 30_000,
    next: 'npx kvorum why unready SUBJECT',
  },
  'node-down': {
    means: 'a node does not respond, but the cluster can tolerate another failure',
    severity: 'warning',
    waitMs: 30_000,
    next: 'npx kvorum why unready SUBJECT',
  },
  'node-cut-off': {
    means: 'a node is partitioned, but the cluster can tolerate another failure',
    severity: 'warning',
    waitMs: 30_000,
    next: 'npx kvorum why unready SUBJECT',
  },
  'node-slow': {
    means: "a node's disk, processor or network links are slow",
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum why slow',
  },
  'node-behind': {
    means: 'a node is lagging behind the leader',
    severity: 'warning',
    waitMs: 2 * MINUTE_MS,
    next: 'npx kvorum status',
  },
  'node-busy': {
    means: 'requests are rejected or delayed by a quota or a slow query',
    severity: 'warning',
    waitMs: 2 * MINUTE_MS,
    next: 'npx kvorum status',
  },
  'node-damaged': {
    means: 'the log or the records of a node are corrupt',
    severity: 'critical',
    waitMs: 10_000,
    next: 'npx kvorum status',
  },
  'machine-failed': {
    means: 'a custom state machine fails or exceeds its time limit',
    severity: 'critical',
    waitMs: 10_000,
    next: 'npx kvorum status',
  },
  'index-failed': {
    means: 'an index of a collection has failed, and serves no queries',
    severity: 'warning',
    waitMs: 10_000,
    next: 'npx kvorum collection list',
  },
  'disk-full': {
    means: 'a disk is nearly full, and the node rejects new records',
    severity: 'critical',
    waitMs: 10_000,
    next: 'npx kvorum status',
  },
  'store-full': {
    means: 'the records are close to their size limit',
    severity: 'critical',
    waitMs: 10_000,
    next: 'npx kvorum status',
  },
  quota: {
    means: 'keys nearly fill a quota',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum quota list',
  },
  clock: {
    means: 'the clock of a node differs from the others by more than 10 s',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'timedatectl',
  },
  certificate: {
    means: 'a certificate expires soon, or is invalid',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum cert --help',
  },
  'backup-late': {
    means:
      'the last good backup is older than its plan allows, or continuous backup is interrupted or cannot be verified',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum backup list',
  },
  'service-down': {
    means: 'no instance of a service accepts requests',
    severity: 'critical',
    waitMs: 30_000,
    next: 'npx kvorum why not-in-rotation SUBJECT',
  },
  'service-errors': {
    means: 'a service has a higher error rate than usual',
    severity: 'critical',
    waitMs: 2 * MINUTE_MS,
    next: 'npx kvorum trace',
  },
  'service-slow': {
    means: 'a service is slower than usual',
    severity: 'warning',
    waitMs: 5 * MINUTE_MS,
    next: 'npx kvorum top',
  },
  'program-restarts': {
    means: 'a process of `npx kvorum up` or `npx kvorum run --restart` is in a crash loop',
    severity: 'warning',
    waitMs: 5_000,
    next: 'npx kvorum logs SUBJECT',
  },
  'gateway-settings': {
    means: 'a gateway cannot apply its configuration',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum gateway show',
  },
  'jobs-failed': {
    means: 'jobs were moved to the dead-letter queue after their last attempt',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum queue list --failed SUBJECT',
  },
  'run-missed': {
    means: 'no worker is running a scheduled job',
    severity: 'warning',
    waitMs: 5 * MINUTE_MS,
    next: 'npx kvorum queue show SUBJECT',
  },
  'orders-waiting': {
    means: 'an order was paid more than a day ago, and is not confirmed',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum shop order list',
  },
  'out-of-stock': {
    means: 'a product on sale is out of stock',
    severity: 'warning',
    waitMs: MINUTE_MS,
    next: 'npx kvorum shop product list',
  },
};

/** Creates a condition with the severity and the delay of its rule. */
export function conditionOf(name: ConditionName, subject: string, text: string): Condition {
  const { severity, waitMs } = ALERT_RULES[name];
  return {
    name,
    subject: oneLine(subject, SUBJECT_LENGTH_MAX),
    severity,
    text: oneLine(text, ALERT_TEXT_LENGTH_MAX),
    waitMs,
  };
}

/** Sanitizes and truncates text. Names and check output come from users and may contain anything. */
function oneLine(text: string, lengthMax: number): string {
  const line = text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  return (line.length <= lengthMax ? line : `${line.slice(0, lengthMax - 1)}…`).toWellFormed();
}

/** Returns the command that shows details of an alert; undefined if a user application reported the alert. */
export function nextStep({ name, subject }: Pick<Condition, 'name' | 'subject'>): string | undefined {
  const rule = Object.hasOwn(ALERT_RULES, name) ? ALERT_RULES[name as ConditionName] : undefined;
  // If a service has several instances, the subject ends with the instance's port. The command takes only the name.
  const what = name === 'program-restarts' ? subject.replace(/ at port \d+$/, '') : subject;
  // Quote the subject, because it may be any text and operators paste the command into a shell.
  return rule?.next.replace('SUBJECT', () => shellQuote(what));
}

/** Normalizes an alert subject typed by a user. For an alert about a node, `3` becomes `n3`. */
export function readSubject(name: string, text: string): string {
  const [, id] = /^n?(\d+)$/i.exec(text) ?? [];
  return id !== undefined && NODE_ALERT_NAMES.test(name) ? `n${id}` : text;
}
