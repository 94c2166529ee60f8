import type { AuditEntry } from './audit-line.ts';

/** Selects audit log entries. Every given field must match. */
export interface AuditFilter {
  readonly sinceMs?: number;
  readonly untilMs?: number;
  /** The user who sent the change, or on whose behalf it was sent. */
  readonly user?: string;
  readonly address?: string;
  readonly machine?: string;
  /** Matches if one of the changed keys equals this key. */
  readonly key?: string;
  /** Matches if one of the changed keys starts with this prefix. */
  readonly prefix?: string;
  readonly fromRevision?: number;
}

export function matchesFilter(entry: AuditEntry, filter: AuditFilter): boolean {
  const { sinceMs = -Infinity, untilMs = Infinity, fromRevision = 0 } = filter;
  const timeMs = Date.parse(entry.time);
  return (
    timeMs >= sinceMs &&
    timeMs <= untilMs &&
    entry.revision >= fromRevision &&
    (filter.user === undefined || entry.user === filter.user || entry.actor === filter.user) &&
    (filter.address === undefined || entry.address === filter.address) &&
    matchesKey(entry, filter)
  );
}

/** Whether an entry matches the filter's `machine`, `key` and `prefix`. All three must match the same change. */
function matchesKey({ command, changes }: AuditEntry, { machine, key, prefix }: AuditFilter): boolean {
  const hasNoKey = key === undefined && prefix === undefined;
  if (hasNoKey && (machine === undefined || command.split(' ', 1)[0] === machine)) return true;
  return changes.some(
    (change) =>
      (machine === undefined || change.machine === machine) &&
      (key === undefined || change.key === key) &&
      (prefix === undefined || change.key.startsWith(prefix)),
  );
}

const TEXTS = ['user', 'address', 'machine', 'key', 'prefix'] as const;
const NUMBERS = ['sinceMs', 'untilMs', 'fromRevision'] as const;

/** Parses a filter from a URL's query. Returns an error message if it is invalid. */
export function readFilter(query: URLSearchParams): AuditFilter | string {
  const filter: Record<string, string | number> = {};
  for (const [name, value] of query) {
    if ((TEXTS as readonly string[]).includes(name)) {
      filter[name] = name === 'user' ? value.normalize('NFC') : value;
    } else if ((NUMBERS as readonly string[]).includes(name)) {
      const number = Number(value);
      if (!Number.isSafeInteger(number)) return `${name} must be an integer`;
      filter[name] = number;
    } else {
      return `there is no filter ${JSON.stringify(name)}: use ${[...TEXTS, ...NUMBERS].join(', ')}`;
    }
  }
  return filter;
}
