import { hash, timingSafeEqual } from 'node:crypto';
import {
  hasReplacementCharacters,
  cleanSecret,
  variableOf,
} from '../../../lib/text/clean-environment-value.ts';
import type { ConsumerSettings } from '../../../routing/gateway-settings.ts';
import type { AuthenticatedCaller } from './authenticated-caller.ts';

/** Minimum length of an API key. A shorter one could be guessed. */
const KEY_LENGTH_MIN = 32;

interface KnownKey {
  /** SHA-256 of the key. */
  readonly digest: Buffer;
  readonly caller: AuthenticatedCaller;
}

/** The API keys of the configured consumers. */
export class ConsumerKeys {
  /** API keys, indexed by the first two bytes of their digest. Two bytes reveal too little for a timing attack. */
  readonly #keys = new Map<number, KnownKey[]>();
  /** One sentence for each consumer that cannot authenticate because its key cannot be read. */
  readonly problems: readonly string[];

  constructor(
    consumers: Readonly<Record<string, ConsumerSettings>>,
    environment: Readonly<Record<string, string | undefined>>,
  ) {
    const problems: string[] = [];
    for (const [id, { key, roles = [] }] of Object.entries(consumers)) {
      const digest = digestOf(key, environment);
      if (typeof digest === 'string') problems.push(`consumer ${id} cannot authenticate: ${digest}`);
      else
        this.#add({
          digest,
          caller: { identity: { kind: 'consumer', id, roles }, credential: { kind: 'key', digest } },
        });
    }
    this.problems = problems;
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** Returns the owner of a key; undefined if the key is unknown. */
  find(key: string): AuthenticatedCaller | undefined {
    return this.findByDigest(hashOf(key));
  }

  findByDigest(digest: Buffer): AuthenticatedCaller | undefined {
    const found = this.#keys.get(digest.readUInt16BE()) ?? [];
    return found.find((known) => timingSafeEqual(known.digest, digest))?.caller;
  }

  #add(key: KnownKey): void {
    const start = key.digest.readUInt16BE();
    this.#keys.set(start, [...(this.#keys.get(start) ?? []), key]);
  }
}

/** Resolves a key reference to its digest, or returns the reason why that failed. */
function digestOf(
  reference: string,
  environment: Readonly<Record<string, string | undefined>>,
): Buffer | string {
  const [, digest] = /^sha256:([0-9a-f]{64})$/i.exec(reference) ?? [];
  if (digest !== undefined) return Buffer.from(digest, 'hex');
  const [, name] = /^env:(\w+)$/.exec(reference) ?? [];
  if (name === undefined) return 'its key must be `env:NAME` or `sha256:HEX`';
  const key = cleanSecret(variableOf(environment, name) ?? '');
  if (key === '') return `${name} is not set in the environment of this gateway`;
  if (hasReplacementCharacters(key)) return `${name} is not UTF-8`;
  if (key.length < KEY_LENGTH_MIN) return `${name} must have at least ${KEY_LENGTH_MIN} characters`;
  return hashOf(key);
}

function hashOf(key: string): Buffer {
  return hash('sha256', key, 'buffer');
}
