import { join } from 'node:path';
import { OPERATOR_LIMITS } from '../../../cli/commands/clusters/node/advanced-limits.ts';
import { API_LIMITS } from '../../../src/apps/api/api-limits.ts';
import { assert } from '../../../src/lib/base/assert.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';
import {
  basesOf,
  commentText,
  type Declaration,
  declarationsIn,
  findDeclaration,
  type Property,
  propertiesOf,
  SOURCES,
} from './declarations.ts';
import { code, paragraphs, type Row, table } from './markdown.ts';
import { ROOT } from './pages.ts';

const BYTE_UNITS = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 };
const TIME_UNITS = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000 };

/** Constants that no request can exceed: sizes of encodings, internal bookkeeping, and the steps of background work. */
const INTERNAL = new Set([
  'HISTORY_BYTES_MAX',
  'REVISIONS_SKIPPED',
  'BATCH_FIELD_BYTES_MAX',
  'BATCH_WRITES_MAX',
  'BATCH_OTHERS_MAX',
  'PUTS_PER_COMMAND',
  'PUTS_PER_REQUEST',
  'WRITE_HEADER_BYTES',
  'TOKEN_HASH_BYTES',
  'SECRET_BYTES',
  'PASSWORD_BYTES_MAX',
  'SALT_BYTES_MIN',
  'HASH_BYTES_MIN',
  'STEP_RECORDS_MAX',
  'BACKGROUND_STEP_RECORDS_MAX',
  'STEP_PAUSE_MS',
  'LEASE_ID_LENGTH',
  'WAKE_MS',
  'LATE_MS',
  'SCHEDULE_TIMES_RETAINED',
  'WAITER_KEY_LENGTH',
  'RETENTION_SCANS',
  'RETENTION_INTERVAL_MIN_MS',
  'EVICTED_RUNS_MAX',
  'TURN_CALLS_MAX',
  'COUNTED_KEYS_MAX',
  'COUNTED_KEY_BYTES_MAX',
  'REMOVAL_INTERVAL_MS',
  'PREFERRED_LEADERS_MAX',
  'MAINTENANCE_MODES_MAX',
  'SPARES_MAX',
  'SESSION_WINDOW',
  'FAILURE_MESSAGE_MAX',
  'STORE_FULL_SHARE',
  'ALERT_SOURCES_MAX',
  'CONDITIONS_MAX',
  'SUBJECT_LENGTH_MAX',
  'ALERT_TEXT_LENGTH_MAX',
  'EARLIER_SECRETS_MAX',
  'BACKUP_RUNS_MAX',
  'LOG_RANGES_MAX',
  'BACKUP_NAMES_MAX',
  'LINEAGE_MAX',
  'BACKUP_TEXT_LENGTH_MAX',
  'PAGE_ENTRIES_MAX',
  'STEP_DOCUMENTS_MAX',
  'STEP_WORK_MAX',
  'BATCH_DOCUMENTS_MAX',
  'KEEP_ALIVES_MAX',
  'LOCK_OWNER_LENGTH_MAX',
  'ERASURES_MAX',
  'ERASURE_GRACE_MS',
  'IMPORT_KEYS_MAX',
  'REQUEUE_MAX',
  'STEPS_MAX',
  'STEP_DEPTH_MAX',
  'STEPS_VERSION',
  'STRICT_STEPS_VERSION',
  'LATEST_STEPS_VERSION',
  'FREED_IDS_MAX',
  'HOST_ID_LENGTH_MAX',
  'HOST_NOTE_LENGTH_MAX',
  'ARCHIVE_ORDERS_MAX',
  'ARCHIVE_TEXT_LENGTH_MAX',
  'MACHINE_RECORDS_PAGE_MAX',
  'DRY_RUN_COMMANDS_MAX',
  'DRY_RUN_BYTES_MAX',
]);
/** Defaults and retention periods, which the page of their feature states. */
const STATED_ELSEWHERE = new Set([
  'HISTORY_REVISIONS_RETAINED',
  'MVCC_AGE_MS',
  'MVCC_BYTES_MAX',
  'STORE_RESERVE_SHARE',
  'VALUE_BYTES_MAX',
  'QUERY_SCAN_DOCUMENTS',
  'KEPT_BYTES_DEFAULT',
  'ATTEMPTS_DEFAULT',
  'CUSTOM_ID_TTL_MS',
  'HISTORY_TTL_MS',
  'HISTORY_SHARE',
  'WORKER_LOSSES_MAX',
  'RESULT_TTL_MS',
  'INSTANCE_TTL_DEFAULT_MS',
  'DEREGISTER_AFTER_DEFAULT_MS',
  'RESERVE_MS',
  'CART_MS',
  'IDEMPOTENCY_TTL_MS',
  'EVENTS_RETENTION_MS',
]);
const INTERNAL_PATTERN = /^SCRYPT_|_OVERHEAD_BYTES$/;

/** Renders the limits that an operator sets with `--limit`. The help page of `node` lists the others. */
export function nodeLimits(): string {
  const values = Object.fromEntries(OPERATOR_LIMITS.map((name) => [name, DEFAULT_LIMITS[name]]));
  return limitsTable(findDeclaration('NodeLimits'), values);
}

/** Renders the limits of the HTTP API, which has no passwords and sessions. */
export function apiLimits(): string {
  const { passwordsWaitingMax, sessionsKnownMax, ...limits } = API_LIMITS;
  return limitsTable(findDeclaration('ApiLimits'), limits);
}

/** Renders the limits of the gateway's proxy. */
export async function gatewayLimits(): Promise<string> {
  const { path, name, text } = findDeclaration('PROXY_LIMITS');
  const type = findDeclaration(/: (\w+)/.exec(text)?.[1] ?? '');
  return limitsTable(type, (await exportsOf(path))[name] as object);
}

/** Renders the constants in the state machines' limits and requests files, by state machine. */
export async function fixedLimits(): Promise<string> {
  const members = findDeclaration('MEMBERS_MAX', /^src\/core\//);
  const rows = new Map([['cluster', await constantRows(members.path, [members])]]);
  const files = [...SOURCES].flatMap(([path, source]) => {
    const match = /^src\/core\/machine\/\w+\/(?:(\w+)\/)?(\w*)[\w-]*(?:limits|requests)\.ts$/.exec(path);
    if (match === null) return [];
    // These directories hold files of several state machines, which the files' names tell apart.
    const [, directory = 'cluster', prefix = ''] = match;
    return [{ path, source, area: ['keys', 'history'].includes(directory) ? prefix : directory }];
  });
  for (const { path, source, area } of files.toSorted((one, other) => one.area.localeCompare(other.area))) {
    const found = await constantRows(path, declarationsIn(source));
    if (found.length > 0) rows.set(area, [...(rows.get(area) ?? []), ...found]);
  }
  return paragraphs(
    [...rows].flatMap(([area, each]) => [`### ${area}`, table(['Limit', 'Value', 'Description'], each)]),
  );
}

async function constantRows(path: string, declarations: readonly Declaration[]): Promise<readonly Row[]> {
  const values = await exportsOf(path);
  return declarations.flatMap(({ name, comment }) => {
    const value = values[name];
    if (typeof value !== 'number' || INTERNAL.has(name) || INTERNAL_PATTERN.test(name)) return [];
    if (STATED_ELSEWHERE.has(name)) return [];
    assert(comment !== '', `${name} in ${path} has a doc comment`);
    // Further paragraphs are for contributors.
    const [summary = ''] = comment.split('\n *\n');
    return [[code(name), valueText(name, value), commentText(summary)]];
  });
}

function exportsOf(path: string): Promise<Readonly<Record<string, unknown>>> {
  return import(join(ROOT, path));
}

function limitsTable(type: Declaration, values: object): string {
  const descriptions = new Map(allProperties(type).map(({ name, description }) => [name, description]));
  const rows = Object.entries(values).map(([name, value]: [string, number]) => {
    assert((descriptions.get(name) ?? '') !== '', `${type.name}.${name} has a doc comment`);
    return [code(name), valueText(name, value), descriptions.get(name)];
  });
  return table(['Limit', 'Default', 'Description'], rows);
}

function allProperties(type: Declaration): readonly Property[] {
  return [...basesOf(type).flatMap((base) => allProperties(findDeclaration(base))), ...propertiesOf(type)];
}

/** Formats a number, and repeats it in a larger unit if the limit's name says that it is a size or a duration. */
function valueText(name: string, value: number): string {
  const words = name
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')
    .toLowerCase()
    .split('_');
  const units = words.includes('bytes') ? BYTE_UNITS : words.includes('ms') ? TIME_UNITS : {};
  const unit = Object.entries<number>(units).find(([, size]) => value >= size && (2 * value) % size === 0);
  const number = value.toLocaleString('en-US');
  return unit === undefined ? number : `${number} (${(value / unit[1]).toLocaleString('en-US')} ${unit[0]})`;
}
