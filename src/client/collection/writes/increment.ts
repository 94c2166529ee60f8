import type {
  CollectionResult,
  DocumentKey,
  IncrementField,
  Shape,
} from '../../../core/machine/features/collection/collection-types.ts';
import {
  hasParent,
  incremented,
  type JsonObject,
} from '../../../core/machine/features/collection/document-json.ts';
import type { TxnDone } from '../../../core/machine/root/txn/txn-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import { pickFields, type Rules } from '../../../lib/base/read-fields.ts';
import { CALL_OPTIONS } from '../../calls/option-rules.ts';
import type { WriteOptions } from '../../options.ts';
import type { Operation } from '../../txn/operations.ts';
import { commitOperation } from '../../txn/txn.ts';
import { type CollectionChannel, type PreparedWrite, sendCommand } from '../collection-channel.ts';
import { forKey, isCollectionRefusal, refusalWithKey, withKey } from '../collection-errors.ts';
import type { DefinedCollection, FieldAtPath, IndexPath } from '../define-collection.ts';
import { type PlainObject, ownValue } from '../plain-objects.ts';
import { keySpan } from '../queries/index-range.ts';
import { UNBOUNDED } from '../shape/counter-rules.ts';
import { fieldShape, hasKind, isAny } from '../shape/shape-variants.ts';
import type { UpdateChain } from './write-order.ts';

/** The paths of a document's numbers. */
export type NumberPath<Document> = unknown extends Document
  ? string
  : {
      [Path in IndexPath<Document>]: number extends FieldAtPath<Document, Path> ? Path : never;
    }[IndexPath<Document>];

/** Options of an increment. The schema's bounds apply too. */
export interface DocumentIncrementOptions<Input = never> {
  /** Refuses a decrease below this value. */
  readonly min?: number | undefined;
  /** Refuses an increase above this value. */
  readonly max?: number | undefined;
  /** The value of a field that is not stored. By default it is the schema's default, or 0; an operation of a `txn` then fails. */
  readonly initial?: number | undefined;
  /** A document with the same key, which is inserted before the increment if none exists. Both are one atomic write. */
  readonly create?: Input | undefined;
}

export const INCREMENT_OPTIONS: Rules<DocumentIncrementOptions<object>> = {
  min: 'number',
  max: 'number',
  initial: 'number',
  create: true,
};

const INDEPENDENT_ADVICE =
  ' If no rule relates a counter to another field, declare `independentCounters: true`.';

/** @throws StoreError BAD_REQUEST */
export function checkIncrementArguments(field: string, by: number): void {
  if (typeof field !== 'string' || !Number.isFinite(by))
    throw new StoreError('BAD_REQUEST', 'increment() needs a key, the name of a field, and a finite number');
}

/** @throws StoreError BAD_REQUEST, KEY_INVALID */
export function incrementCommand(
  channel: CollectionChannel,
  [key, field, by]: readonly [key: DocumentKey, field: string, by: number],
  options: DocumentIncrementOptions<unknown>,
): IncrementField {
  checkIncrementArguments(field, by);
  const { name: collection, shape, guard } = channel.defined;
  const what = `the document of ${JSON.stringify(collection)}`;
  const reason = whyIncrementReads(channel.defined, field, options);
  if (reason !== undefined)
    throw new StoreError('BAD_REQUEST', `op.increment() does not read ${what}, ${reason}`, {
      advice: `Call \`increment\` of the collection, or of \`tx.collection\`.${shape.mayRelate(field) ? INDEPENDENT_ADVICE : ''}`,
    });
  if (shape.at(field).length === 0)
    throw withKey(new StoreError('BAD_REQUEST', `${what} has no field ${JSON.stringify(field)}`), key);
  if (shape.expectedKinds(field, by) !== undefined)
    throw withKey(new StoreError('BAD_REQUEST', `${field} of ${what} is not a number in its schema`), key);
  const bounds = guard?.checkIncrement(key, field, by) ?? shape.boundsAt(field) ?? UNBOUNDED;
  const { initial } = options;
  const fraction = [by, initial ?? 0].find((each) => !Number.isInteger(each));
  if (bounds.isInteger && fraction !== undefined)
    throw withKey(
      new StoreError('BAD_REQUEST', `${field} of ${what} is a whole number, so ${fraction} cannot be added`),
      key,
    );
  // The cluster lets a number that is out of bounds move towards them, but a new one must start within them.
  const first = (initial ?? Number.NaN) + by;
  if ((by >= 0 && first < bounds.min) || (by <= 0 && first > bounds.max))
    throw withKey(
      new StoreError('BAD_REQUEST', `${field} of ${what} cannot start at ${first}, which the schema refuses`),
      key,
    );
  // An option that is not a number is sent as it is, for the cluster to refuse it.
  const { min = bounds.min, max = bounds.max } = options;
  const lower = min < bounds.min && typeof min === 'number' ? bounds.min : min;
  const upper = max > bounds.max && typeof max === 'number' ? bounds.max : max;
  const limits = {
    min: lower === -Infinity ? undefined : lower,
    max: upper === Infinity ? undefined : upper,
  };
  return { kind: 'increment', ...channel.lookUp(key), field, by, initial, ...limits };
}

/** Says why the cluster cannot add to a field without the definition; undefined if it can. */
export function whyIncrementReads(
  defined: DefinedCollection,
  field: string,
  { min, max }: DocumentIncrementOptions<unknown>,
): string | undefined {
  const { shape, independentCounters, guard } = defined;
  if (shape.hasDerive) return 'which derive() needs';
  if (typeof field === 'string' && guard?.listsValuesOf(field))
    return `whose schema lists the values of ${field}`;
  if (independentCounters !== true && typeof field === 'string' && shape.mayRelate(field))
    return `whose schema may relate ${field} to another field`;
  const isDeclared = independentCounters === true && (min ?? max) !== undefined;
  if (isDeclared || typeof field !== 'string' || shape.boundsAt(field) !== undefined) return undefined;
  return `whose schema may have other rules for ${field} than bounds`;
}

/**
 * Returns the insert for the option `create`, if that is given.
 *
 * @throws StoreError BAD_REQUEST, KEY_INVALID, VALUE_TOO_LARGE
 */
export function prepareCreation(
  channel: CollectionChannel,
  key: DocumentKey,
  { create }: DocumentIncrementOptions<unknown>,
): PreparedWrite | undefined {
  const creation = create === undefined ? undefined : channel.prepare('insert', create, undefined);
  if (creation === undefined || creation.key === key) return creation;
  const message = `increment() of ${JSON.stringify(key)} cannot create a document with the key ${JSON.stringify(creation.key)}`;
  throw new StoreError('BAD_REQUEST', message);
}

/** Returns an increment as an operation. With a `creation`, it is a transaction that first inserts a missing document. */
export function incrementOperation(
  channel: CollectionChannel,
  command: IncrementField,
  creation: PreparedWrite | undefined,
): Operation<number | undefined> {
  const { key } = command;
  const increment = channel.operation(key, command, valueOf);
  if (creation === undefined) return increment;
  const insert = channel.operation(key, creation.write, () => undefined);
  const compare = [{ target: 'documents', ...keySpan(channel.defined, key), count: 0 }];
  return {
    request: {
      kind: 'txn',
      compare,
      success: [insert.request, increment.request],
      failure: [increment.request],
    },
    documentKey: key,
    shape: (result, position) => {
      const { succeeded, results } = result as TxnDone;
      if (succeeded) insert.shape(results[0], position);
      return increment.shape(results.at(-1), position);
    },
  };
}

/** Whether the option `initial` could create a field in a document whose variant of a union has no number there. */
export function mayMixVariants(defined: DefinedCollection, { field, initial }: IncrementField): boolean {
  return initial !== undefined && hasVariantWithoutNumber(defined.shape.accepted, field.split('.'));
}

function hasVariantWithoutNumber(shape: Shape, [name, ...rest]: readonly string[]): boolean {
  if (name === undefined) return !isAny(shape) && !hasKind(shape, 'number') && !hasKind(shape, 'integer');
  const objects = shape.filter(({ kind }) => kind === 'object');
  return objects.some((object) => hasVariantWithoutNumber(fieldShape([object], name), rest));
}

interface IncrementSteps {
  /** The option `initial`, which the command omits until a read has shown that the document may have the field. */
  readonly initial: number | undefined;
  readonly call: () => WriteOptions;
  readonly startReading: () => UpdateChain;
  /** Runs the increment as an update, which gives a new parent all its defaults. */
  readonly update: (call: () => WriteOptions) => Promise<number | undefined>;
}

/** Sends an increment. If the field is not stored, it starts from the value that a read returns; without its parent, it is an update. */
export async function sendIncrement(
  channel: CollectionChannel,
  command: IncrementField,
  creation: PreparedWrite | undefined,
  steps: IncrementSteps,
): Promise<number | undefined> {
  const { cluster } = channel;
  const { initial, call, startReading, update } = steps;
  const { key, field } = command;
  try {
    if (creation === undefined) return valueOf(await sendCommand<'incremented'>(cluster, command, call()));
    return await commitOperation(cluster, incrementOperation(channel, command, creation), call());
  } catch (error) {
    const isMissing =
      error instanceof StoreError && isCollectionRefusal(error.cause) && error.cause.reason === 'not-stored';
    if (!isMissing) throw refusalWithKey(error, key);
    const chain = startReading();
    const { document = creation?.write.document } = await channel.read(
      { kind: 'get', ...channel.address(key) },
      pickFields(call(), CALL_OPTIONS),
    );
    if (document === undefined) return undefined;
    const resend = (next: IncrementSteps): Promise<number | undefined> =>
      sendIncrement(channel, firstIncrement(channel, { ...command, initial }, document), creation, next);
    const isPlainIncrement = hasParent(JSON.parse(document) as JsonObject, field);
    if (isPlainIncrement && chain.lastUpdate === undefined) return resend(steps);
    // An increment that is resent from the chain gets an empty chain, or a second retry would wait for itself for ever.
    const updated = Promise.allSettled([chain.lastUpdate]).then(() =>
      isPlainIncrement ? resend({ ...steps, startReading: () => ({}) }) : update(call),
    );
    chain.lastUpdate = updated;
    return updated;
  }
}

/**
 * Returns the increment that creates its field in a stored document.
 *
 * @throws StoreError BAD_REQUEST if the schema allows that field only in other documents, such as another variant's
 */
function firstIncrement(channel: CollectionChannel, command: IncrementField, text: string): IncrementField {
  const { name, shape } = channel.defined;
  const { key, field, by } = command;
  const path = field.split('.');
  const read = forKey(key, () => shape.withDefaults(JSON.parse(text)));
  const initial = command.initial ?? shape.startOf(read, path);
  const started = incrementCommand(channel, [key, field, by], { ...command, initial });
  const sum = incremented(initial, started);
  // The cluster refuses a sum that is out of bounds.
  if (typeof sum !== 'number' || shape.allowsCounter(read, path, sum)) return started;
  const message = `the schema of ${JSON.stringify(name)} does not allow ${field} to be ${sum} in this document`;
  throw withKey(new StoreError('BAD_REQUEST', message), key);
}

/**
 * Returns the value to which an increment adds.
 *
 * @throws StoreError BAD_REQUEST if the path goes through a list, or another value that has no fields
 */
export function summandAt(collection: string, document: PlainObject, path: string): unknown {
  return path.split('.').reduce<unknown>((parent, name) => {
    if (parent === undefined || parent === null || isPlain(parent)) return ownValue(parent, name);
    const message = `${path} of this document of ${JSON.stringify(collection)} is inside ${Array.isArray(parent) ? 'a list' : 'a value that is not an object'}, so it cannot be incremented`;
    throw new StoreError('BAD_REQUEST', message, { advice: 'Use `update` with a function.' });
  }, document);
}

/** Returns the new value; undefined if the document does not exist. */
function valueOf(result: CollectionResult): number | undefined {
  return result.kind === 'incremented' ? result.value : undefined;
}
