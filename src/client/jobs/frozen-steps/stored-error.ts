/** Stores the error of a failed step, so that a replay can throw an equal one. */

import { types } from 'node:util';
import { NOTE_LENGTH_MAX } from '../../../core/machine/features/queue/queue-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { fromTypedJson, toTypedJson } from '../../../lib/codec/typed-json.ts';
import { bytesText, toValue } from '../../bytes.ts';
import { RetryAfter } from '../../queue/retry-after.ts';
import { reasonOf, stackOf } from '../job-failure.ts';

/** A class of errors. */
export type ErrorClass = abstract new (...args: never[]) => Error;

/** An error, or any other `value` that was thrown. Each property is typed JSON. */
type StoredError =
  | { readonly value: string }
  | {
      readonly class: string;
      /** Names of its base classes, nearest first. */
      readonly bases: readonly string[];
      readonly properties: Readonly<Record<string, string>>;
      /** Names of the properties that are not enumerable. */
      readonly hidden: readonly string[];
      readonly cause?: StoredError;
    };

/** Maximum number of characters of one stored property. A larger one, such as a whole HTTP response, is left out. */
const PROPERTY_LENGTH_MAX = 4_096;
const PROPERTIES_MAX = 20;
const CAUSES_MAX = 2;
/** The names are fixed, since a bundler may rename the classes. */
const OWN_CLASSES: Readonly<Record<string, ErrorClass>> = { StoreError, RetryAfter };

/** The error classes that a worker knows: JavaScript's, Kvorum's, the declared ones, and those that its steps have thrown. */
export class ErrorClasses {
  readonly #prototypes = new Map<string, object>();

  /** @throws StoreError BAD_REQUEST if `declared` is not a list of classes */
  constructor(declared: readonly ErrorClass[] = []) {
    const given: unknown = declared;
    if (!Array.isArray(given) || given.some((each) => typeof each !== 'function'))
      throw new StoreError('BAD_REQUEST', '`errors` must be a list of classes, such as [CardDeclined]');
    for (const [name, { prototype }] of Object.entries(OWN_CLASSES)) this.#prototypes.set(name, prototype);
    for (const { name, prototype } of declared) this.#prototypes.set(name, prototype);
  }

  encode(error: unknown): Uint8Array {
    return toValue(JSON.stringify(this.#toStored(error, CAUSES_MAX)));
  }

  /** Returns the error, and the name of its class if that is unknown. It is then of its nearest known base class. */
  decode(bytes: Uint8Array): { readonly error: unknown; readonly unknownClass?: string } {
    const stored = JSON.parse(bytesText(bytes)) as StoredError;
    const error = this.#fromStored(stored);
    const isKnown = 'value' in stored || this.#prototypeOf(stored.class) !== undefined;
    return isKnown ? { error } : { error, unknownClass: stored.class };
  }

  #toStored(error: unknown, causesLeft: number): StoredError {
    if (!(error instanceof Error) && !types.isNativeError(error))
      return { value: toProperty(() => error) ?? JSON.stringify(reasonOf(error)) };
    const own = Object.entries(OWN_CLASSES).find(([, each]) => error.constructor === each);
    const name = own?.[0] ?? error.constructor.name;
    this.#prototypes.set(name, Object.getPrototypeOf(error));
    const keys = [
      'name',
      'code',
      ...Object.keys(error)
        .filter((key) => key !== 'cause')
        .slice(0, PROPERTIES_MAX),
    ];
    const properties = [
      ...keys.map((key) => [key, toProperty(() => Reflect.get(error, key))]),
      ['message', toProperty(() => error.message.slice(0, NOTE_LENGTH_MAX))],
      ['stack', toProperty(() => stackOf(error))],
    ].filter(([, text]) => text !== undefined && text !== '');
    const hidden = ['name', 'code', 'message', 'stack'].filter((key) => !Object.keys(error).includes(key));
    const hasCause = error.cause !== undefined && causesLeft > 0;
    const cause = hasCause ? { cause: this.#toStored(error.cause, causesLeft - 1) } : {};
    return {
      class: name,
      bases: basesOf(error),
      properties: Object.fromEntries(properties),
      hidden,
      ...cause,
    };
  }

  #fromStored(stored: StoredError): unknown {
    if ('value' in stored) return fromTypedJson(stored.value);
    const error = new Error('', stored.cause && { cause: this.#fromStored(stored.cause) });
    for (const [key, text] of Object.entries(stored.properties)) {
      const enumerable = !stored.hidden.includes(key);
      Object.defineProperty(error, key, {
        value: fromTypedJson(text),
        enumerable,
        writable: true,
        configurable: true,
      });
    }
    const prototypes = [stored.class, ...stored.bases].map((name) => this.#prototypeOf(name));
    return Object.setPrototypeOf(error, prototypes.find((each) => each !== undefined) ?? Error.prototype);
  }

  #prototypeOf(name: string): object | undefined {
    const { prototype } = Object(Reflect.get(globalThis, name)) as { readonly prototype?: unknown };
    return (
      this.#prototypes.get(name) ??
      (name === 'Error' || prototype instanceof Error ? (prototype as object) : undefined)
    );
  }
}

function basesOf(instance: object): readonly string[] {
  const base: unknown = Object.getPrototypeOf(Object.getPrototypeOf(instance));
  return base instanceof Error ? [base.constructor.name, ...basesOf(Object.getPrototypeOf(instance))] : [];
}

/** Serializes what `read` returns; undefined if that fails or is too large. */
function toProperty(read: () => unknown): string | undefined {
  try {
    const text = toTypedJson(read());
    return text.length > PROPERTY_LENGTH_MAX ? undefined : text;
  } catch {
    return undefined;
  }
}
