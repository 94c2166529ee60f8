import { isObject } from '../../lib/base/is-object.ts';
import type { HandledRequest, RequestPart, RequestState, RequestSummary } from '../handled-request.ts';

type Fields = Readonly<Record<string, unknown>>;

const STATES: readonly unknown[] = ['good', 'slow', 'refused', 'failed'] satisfies readonly RequestState[];
const PARTS_MAX = 1_000;

/** Parses a request summary from another process. Returns undefined if it is invalid. */
export function readSummary(value: unknown): RequestSummary | undefined {
  const fields = fieldsOf(value);
  const { startMs, tookMs, status, state } = fields;
  if (!isNumber(startMs) || !isNumber(tookMs) || !isNumber(status) || !STATES.includes(state))
    return undefined;
  return {
    id: text(fields['id']),
    ...optional('trace', fields),
    service: text(fields['service']),
    instance: text(fields['instance']),
    startMs,
    tookMs,
    method: text(fields['method']),
    path: text(fields['path']),
    route: text(fields['route']),
    status,
    state: state as RequestState,
    ...optional('error', fields),
    ...optional('to', fields),
  };
}

/** Parses a request with its recorded calls and waits. Returns undefined if it is invalid. */
export function readRequest(value: unknown): HandledRequest | undefined {
  const summary = readSummary(value);
  if (summary === undefined) return undefined;
  const fields = fieldsOf(value);
  const { parts, partsDropped } = fields;
  return {
    ...summary,
    ...optional('parent', fields),
    parts: Array.isArray(parts) ? parts.slice(0, PARTS_MAX).flatMap(readPart) : [],
    ...(isNumber(partsDropped) && { partsDropped }),
  };
}

function readPart(value: unknown): readonly RequestPart[] {
  const fields = fieldsOf(value);
  const { kind, startMs, tookMs } = fields;
  if ((kind !== 'call' && kind !== 'store' && kind !== 'wait') || !isNumber(startMs) || !isNumber(tookMs))
    return [];
  const name = text(fields['name']);
  const outcome = text(fields['outcome']);
  return [
    { kind, name, ...optional('instance', fields), ...optional('span', fields), startMs, tookMs, outcome },
  ];
}

function fieldsOf(value: unknown): Fields {
  return isObject(value) ? value : {};
}

function isNumber(value: unknown): value is number {
  return Number.isFinite(value);
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

function optional<Name extends string>(name: Name, fields: Fields): { readonly [N in Name]?: string } {
  const { [name]: value } = fields;
  return typeof value === 'string' ? ({ [name]: value } as { readonly [N in Name]: string }) : {};
}
