/** The conditions of `--where`. A missing field counts as null, and null is neither less nor greater than anything. */

import type { IndexValue } from '../../../../src/client/collection/define-collection.ts';
import {
  type PlainObject,
  listOnPath,
  toJson,
  valueIn,
} from '../../../../src/client/collection/plain-objects.ts';
import type { PublishedShapes } from '../../../../src/client/collection/shape/published-shapes.ts';
import {
  accepts,
  declares,
  describeShape,
  isAny,
  shapeAt,
} from '../../../../src/client/collection/shape/shape-variants.ts';
import { toTypedJson } from '../../../../src/lib/codec/typed-json.ts';
import { badUsage } from '../../../output/failure.ts';
import { printable } from '../../../output/printable.ts';
import { readingsOfWord } from './typed-value.ts';

export interface Condition {
  /** As it was typed. */
  readonly text: string;
  readonly path: string;
  readonly operator: string;
  /** The values that its text can stand for. */
  readonly values: readonly IndexValue[];
  readonly holds: (document: PlainObject) => boolean;
}

/** A reason to think that a condition does not select what its author means. */
export interface ConditionWarning {
  readonly message: string;
  /**
   * Whether the condition contradicts the schema, or holds for documents that it was probably meant to exclude. Any other
   * may be right, and merely match no document today.
   */
  readonly isMistake: boolean;
}

/** What a collection is known to have. */
export interface KnownFields {
  readonly shapes: PublishedShapes;
  /** The key, and the paths of the indexes. */
  readonly indexed: readonly string[];
  readonly scan: () => AsyncIterable<PlainObject>;
}

const CONDITION = /^(.*?)(\s*)([!~]*[=<>][=<>!~]*)(.*)$/s;
const ORDERS = new Map<string, (sign: number) => boolean>([
  ['<', (sign) => sign < 0],
  ['<=', (sign) => sign <= 0],
  ['>', (sign) => sign > 0],
  ['>=', (sign) => sign >= 0],
]);

/** @throws CommandFailure BAD_USAGE */
export function parseCondition(text: string): Condition {
  const [, path = '', space, operator = '', rest = ''] = CONDITION.exec(text) ?? [];
  const order = ORDERS.get(operator);
  if (path === '' || (operator !== '=' && operator !== '!=' && order === undefined))
    throw unknownOperator(text);
  const word = space === '' && operator === '=' ? rest : rest.trim();
  if (operator !== '=' && word !== 'null' && /^(?:null|undefined|)$/i.test(word))
    throw badUsage(printable(`--where ${text}: write null for a missing value, and text in double quotes`));
  const values = readingsOfWord(word);
  const isPlainText = values[0] === word;
  if (operator !== '=' && isPlainText && /^(?:'.*'$|"|.+[=<>])/s.test(word))
    throw badUsage(
      printable(`--where ${text}: give one condition to each --where, and put text in double quotes`),
    );
  const texts = new Set(values.map(toTypedJson));
  const holds = (document: PlainObject): boolean => {
    const value = valueIn(document, path.split('.')) ?? null;
    return order === undefined
      ? texts.has(toTypedJson(value)) === (operator === '=')
      : order(compare(value, values[0]));
  };
  return { text, path, operator, values, holds };
}

/**
 * Checks a condition against the shape or, where that says nothing, against the indexes and the stored documents.
 *
 * @throws CommandFailure BAD_USAGE if an unknown field seems to end with a part of another operator, as in `name^=A`
 */
export async function findConditionWarning(
  condition: Condition,
  knownFields: KnownFields,
): Promise<ConditionWarning | undefined> {
  const { text, path, operator, values } = condition;
  const used = await knownFields.shapes.inUse(path);
  const isDeclared = declares(used, path);
  const shape = shapeAt(used, path);
  const isOrdered = ORDERS.has(operator);
  const candidates = isOrdered ? values.filter((value) => !Number.isNaN(compare(value, values[0]))) : values;
  if (isDeclared && !isAny(shape)) {
    const kinds = shape.map(({ kind }) => ({ kind: kind === 'integer' ? ('number' as const) : kind }));
    const isAllowed = candidates.some((value) => accepts(isOrdered ? kinds : shape, toJson(value)));
    if (values[0] === null || isAllowed) return undefined;
    return {
      message: `--where ${text}: the schema has ${describeShape(shape)} in ${path}`,
      isMistake: true,
    };
  }
  // An index does not prove that a formerly declared field exists: the index of a renamed field stays until it is
  // dropped.
  const wasDeclared = declares(knownFields.shapes.united, path);
  const isNamed = isDeclared || (!wasDeclared && knownFields.indexed.includes(path));
  const needsType = operator !== '=' && values[0] !== null;
  if (isNamed && !needsType && !path.includes('.')) return undefined;
  let isStored = false;
  let problem: string | undefined;
  for await (const document of knownFields.scan()) {
    const value = valueIn(document, path.split('.'));
    const list = listOnPath(document, path);
    isStored ||= value !== undefined;
    if (value === undefined) problem ??= list && `${list} is a list, so it has no field ${path}`;
    else if (!needsType || candidates.some((each) => !Number.isNaN(compare(value, each)))) return undefined;
    else if (value !== null) problem ??= `no document has a value of that type in ${path}`;
  }
  if (problem !== undefined)
    return { message: `--where ${text}: ${problem}`, isMistake: condition.holds({}) };
  if (isNamed || isStored) return undefined;
  if (/[*^$|&%+?:/-]$/.test(path)) throw unknownOperator(text);
  return {
    message: `--where ${text}: ${wasDeclared ? 'no document, and only an older schema,' : 'no schema, index or document'} has the field ${path}`,
    isMistake: condition.holds({}),
  };
}

function unknownOperator(text: string): Error {
  return badUsage(
    printable(
      `--where ${text}: write FIELD=VALUE, or use one of != < <= > >=. Put a value that begins with such a sign in double quotes`,
    ),
  );
}

/** Returns NaN, which is neither less nor greater, for null and for values of different types. */
function compare(value: unknown, bound: unknown): number {
  if (typeof value === 'string' && typeof bound === 'string')
    return Buffer.compare(Buffer.from(value), Buffer.from(bound));
  if (value instanceof Uint8Array && bound instanceof Uint8Array) return Buffer.compare(value, bound);
  if (value instanceof Date && bound instanceof Date) return Number(value) - Number(bound);
  if (typeof value === 'boolean' && typeof bound === 'boolean') return Number(value) - Number(bound);
  if (!isNumeric(value) || !isNumeric(bound)) return Number.NaN;
  return value < bound ? -1 : Number(value > bound);
}

function isNumeric(value: unknown): value is number | bigint {
  return typeof value === 'bigint' || (typeof value === 'number' && !Number.isNaN(value));
}
