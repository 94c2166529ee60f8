import type { Permission, Verb } from '../../core/machine/framework/requests.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { binaryText, toBinary } from '../bytes.ts';

/** Permission prefixes, and the state machines that they refer to. `machine:NAME` refers to a custom state machine. */
const MACHINES: ReadonlyMap<string, string> = new Map([
  ['kv', 'kv'],
  ['registry', 'registry'],
  ['lock', 'kvorum-lock'],
  ['queue', 'kvorum-queue'],
  ['collection', 'kvorum-collection'],
  ['lease', 'kvorum-lease'],
  ['shop', 'shop'],
  ['gateway', 'kvorum-gateway'],
  ['cluster', 'cluster'],
]);
const CUSTOM_MACHINE = 'machine';
const EVERYTHING = 'everything';
/** The permission to administer auth is written `cluster:auth` (`short`), but stored as `kvorum-auth` (`full`). */
const AUTH_PART = { short: 'auth', full: 'kvorum-auth' } as const;

/**
 * Parses a permission such as `kv:orders/` or `registry:billing`. A name that ends in `/` or `*` is a prefix. Without a
 * name, the permission covers all names.
 *
 * @throws StoreError BAD_REQUEST
 */
export function parsePermissionText(may: Verb, text: string): Permission {
  if (text === EVERYTHING) return { machine: '*', may, from: '' };
  const colon = text.indexOf(':');
  const word = colon < 0 ? text : text.slice(0, colon);
  const name = colon < 0 ? '' : text.slice(colon + 1);
  if (word === CUSTOM_MACHINE && /^[a-z][a-z0-9-]*$/.test(name)) return { machine: name, may, from: '' };
  const machine = MACHINES.get(word);
  if (machine === undefined) {
    const known = [...MACHINES.keys()].join(', ');
    const message = `${JSON.stringify(text)} is not a permission: write for example kv:orders/ or registry:billing`;
    const advice = `The first word is one of ${known}, ${CUSTOM_MACHINE}, or ${EVERYTHING}.`;
    throw new StoreError('BAD_REQUEST', message, { advice });
  }
  if (machine === 'cluster' && name === AUTH_PART.short) return exactly(machine, may, AUTH_PART.full);
  const key = toBinary(name.replace(/\*$/, ''));
  if (name !== '' && !/[/*]$/.test(name)) return exactly(machine, may, key);
  const to = prefixEnd(key);
  return { machine, may, from: key, ...(to !== undefined && { to }) };
}

/** Formats a permission in the syntax of `parsePermissionText`. A range that is not a prefix gets quoted bounds. */
export function formatPermission({ machine, from, to }: Permission): string {
  if (machine === '*') return EVERYTHING;
  const [word = `${CUSTOM_MACHINE}:${machine}`] = [...MACHINES].find(([, full]) => full === machine) ?? [];
  const name = binaryText(from);
  if (to === `${from}\0`)
    return `${word}:${machine === 'cluster' && name === AUTH_PART.full ? AUTH_PART.short : name}`;
  if (to === prefixEnd(from)) return name === '' ? word : `${word}:${name}${name.endsWith('/') ? '' : '*'}`;
  return `${word} from ${JSON.stringify(name)}${to === undefined ? '' : ` to ${JSON.stringify(binaryText(to))}`}`;
}

function exactly(machine: string, may: Verb, key: string): Permission {
  return { machine, may, from: key, to: `${key}\0` };
}
