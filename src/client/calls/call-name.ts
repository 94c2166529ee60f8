import { inspect } from 'node:util';
import { TXN } from '../../core/machine/root/txn/txn-requests.ts';
import { isDryRun } from '../../core/machine/root/versions/machines-requests.ts';
import { binaryText } from '../bytes.ts';
import { type AdminRequest, type Call, isLazy, type QueryPayload } from './call.ts';

/** Maximum number of characters of a key in an error message. Longer keys are truncated. */
const CHARACTERS_MAX = 100;

/** The fields that identify the target of a command or query. Custom state machines may use any other fields. */
interface RequestFields {
  readonly kind?: unknown;
  readonly key?: unknown;
  readonly prefix?: unknown;
  readonly from?: unknown;
  readonly service?: unknown;
  readonly id?: unknown;
}

/** Describes a call for its error message, such as `put "greeting"`, `lookup api` or `shop place-order`. */
export function nameOfCall({ kind, machine, body }: Pick<Call, 'kind' | 'machine' | 'body'>): string {
  switch (kind) {
    case 'admin-change':
    case 'admin-query':
    case 'stale-admin-query':
      return (body as AdminRequest).kind;
    case 'session-command':
      return nameOfRequest(textOf(machine), isLazy(body) ? { kind: 'put', key: body.key } : body);
    case 'query':
    case 'stale-query':
      return nameOfRequest(textOf(machine), (body as QueryPayload).body);
    default:
      return ''; // The client's internal calls have no name.
  }
}

/** Names a state machine in an error message, without the prefix of the built-in ones. */
export function nameOfMachine(machine: string): string {
  return machine === TXN ? 'transaction' : textOf(machine).replace(/^kvorum-/, '');
}

/** Describes the keys of a watch for an error message. */
export function nameOfWatch(machine: string, key: string): string {
  return machine === 'kv' ? `watch ${quoted(key)}` : `watch ${textOf(machine)} ${quoted(key)}`;
}

function nameOfRequest(machine: string, request: unknown): string {
  const { kind, key, prefix, from, service, id } = (request ?? {}) as RequestFields;
  if (typeof kind !== 'string') return machine;
  // The message of a dry run's failure names the checked command, which is what the user has asked for.
  if (isDryRun(machine, request)) return '';
  if (machine === 'kv') return `${kind} ${quoted(key ?? prefix ?? from)}`;
  if (machine === TXN) return nameOfMachine(machine);
  if (machine !== 'registry') return `${nameOfMachine(machine)} ${kind}`;
  if (typeof service !== 'string') return kind;
  return typeof id === 'string' ? `${kind} ${service}/${id}` : `${kind} ${service}`;
}

function quoted(key: unknown): string {
  const text = binaryText(textOf(key));
  return JSON.stringify(text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}…` : text);
}

/** An invalid call needs a name too, and `String` throws for some objects. */
function textOf(value: unknown): string {
  return typeof value === 'string' ? value : inspect(value);
}
