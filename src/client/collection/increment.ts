import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionResult,
  DocumentKey,
  IncrementField,
} from '../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { CALL_OPTIONS, pickOptions } from '../calls/option-names.ts';
import type { WriteOptions } from '../options.ts';
import { type CollectionChannel, sendCommand } from './collection-channel.ts';
import { forKey, isCollectionRefusal, refusalWithKey } from './collection-errors.ts';
import type { FieldAtPath, IndexPath } from './define-collection.ts';
import { type Fieldset, isPlain, own } from './plain-objects.ts';

/** The paths of a document's numbers. */
export type NumberPath<Document> = unknown extends Document
  ? string
  : {
      [Path in IndexPath<Document>]: number extends FieldAtPath<Document, Path> ? Path : never;
    }[IndexPath<Document>];

/** Options of an increment. It runs no schema, so repeat the schema's bounds here. */
export interface DocumentIncrementOptions {
  /** Refuses a decrease below this value. */
  readonly min?: number | undefined;
  /** Refuses an increase above this value. */
  readonly max?: number | undefined;
  /** The value of a field that is not stored. By default it is the schema's default, or 0; an operation of a `txn` then fails. */
  readonly initial?: number | undefined;
}

export const INCREMENT_OPTIONS = { min: true, max: true, initial: true } as const;

/** @throws StoreError BAD_REQUEST */
export function checkIncrementArguments(field: string, by: number): void {
  if (typeof field !== 'string' || !Number.isFinite(by))
    throw new StoreError('BAD_REQUEST', 'increment() needs a key, the name of a field, and a finite number');
}

/** Returns the command of a transaction's operation, if it is an increment. */
export function incrementIn(operation: object): IncrementField | undefined {
  const body = own(operation, 'body');
  const isIncrement = own(operation, 'machine') === COLLECTIONS && own(body, 'kind') === 'increment';
  return isIncrement ? (body as IncrementField) : undefined;
}

/** @throws StoreError BAD_REQUEST, KEY_INVALID */
export function incrementCommand(
  channel: CollectionChannel,
  [key, field, by]: readonly [key: DocumentKey, field: string, by: number],
  { min, max, initial }: DocumentIncrementOptions,
): IncrementField {
  checkIncrementArguments(field, by);
  channel.defined.shape.checkIncrement(field, by);
  const bounds = { min: min === -Infinity ? undefined : min, max: max === Infinity ? undefined : max };
  return { kind: 'increment', ...channel.address(key), field, by, initial, ...bounds };
}

/** Sends an increment. If the field is not stored, it calls `startReading`, and starts from the value that a read returns. */
export async function sendIncrement(
  channel: CollectionChannel,
  command: IncrementField,
  call: () => WriteOptions,
  startReading: () => void,
): Promise<number | undefined> {
  const { cluster, defined } = channel;
  const { key, field } = command;
  try {
    return valueOf(await sendCommand<'incremented'>(cluster, command, call()));
  } catch (error) {
    const isMissing =
      error instanceof StoreError && isCollectionRefusal(error.cause) && error.cause.reason === 'not-stored';
    if (!isMissing || command.initial !== undefined) throw refusalWithKey(error, key);
    startReading();
    const { document } = await channel.read(
      { kind: 'get', ...channel.address(key) },
      pickOptions(call(), CALL_OPTIONS),
    );
    if (document === undefined) return undefined;
    const read = forKey(key, () => summandAt(defined.name, defined.shape.read(JSON.parse(document)), field));
    const initial = typeof read === 'number' ? read : 0;
    return sendIncrement(channel, { ...command, initial }, call, startReading);
  }
}

/**
 * Returns the value to which an increment adds.
 *
 * @throws StoreError BAD_REQUEST if the path goes through a list, or another value that has no fields
 */
export function summandAt(collection: string, document: Fieldset, path: string): unknown {
  return path.split('.').reduce<unknown>((parent, name) => {
    if (parent === undefined || parent === null || isPlain(parent)) return own(parent, name);
    const message = `${path} of this document of ${JSON.stringify(collection)} is inside ${Array.isArray(parent) ? 'a list' : 'a value that is not an object'}, so it cannot be incremented`;
    throw new StoreError('BAD_REQUEST', message, { advice: 'Use `update` with a function.' });
  }, document);
}

/** Returns the new value; undefined if the document does not exist. */
export function valueOf(result: CollectionResult): number | undefined {
  return result.kind === 'incremented' ? result.value : undefined;
}
