/** A definition or a client may come from another release: from `kvorum-client` beside `kvorum`, or from an application's module. */

import { StoreError } from './errors.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from './version.ts';

/** Every release reads this field, so its name and its form must never change. */
const VERSIONS = Symbol.for('kvorum.protocolVersions');

interface Versions {
  readonly min: number;
  readonly max: number;
}

const OWN_VERSIONS: Versions = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION };

/** Records this release in a value that another copy of the library may get. A spread keeps the record. */
export function markRelease<Value extends object>(value: Value): Value {
  return Object.assign(value, { [VERSIONS]: OWN_VERSIONS });
}

/**
 * Refuses a value of a release that has no protocol version in common with this one. Any other value is left to the caller.
 *
 * @param kind - what the value is, such as `collection`
 * @throws StoreError CONFIG_INVALID
 */
export function checkRelease(value: unknown, kind: string): void {
  const { [VERSIONS]: versions, name }: { [VERSIONS]?: Versions; name?: unknown } = Object(value);
  if (versions === undefined || (versions.min <= PROTOCOL_VERSION && versions.max >= PROTOCOL_VERSION_MIN))
    return;
  const what = typeof name === 'string' ? `${kind} ${JSON.stringify(name)}` : kind;
  const age = versions.max > PROTOCOL_VERSION ? 'new' : 'old';
  throw new StoreError(
    'CONFIG_INVALID',
    `the ${what} comes from a release of Kvorum that is too ${age}: it has protocol version ${versions.max}, and this one has ${PROTOCOL_VERSION}`,
    { advice: 'Find the copies with `npm ls kvorum kvorum-client`, and install the same release of each.' },
  );
}
