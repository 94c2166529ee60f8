/**
 * A value of the wrong type, as any argument or option of any public method, works or fails with a `StoreError`.
 * `wrong-values.long.test.ts` generates such values for a client with real connections.
 */

import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import * as kvorum from '../../../src/index.ts';
import { isObject } from '../../../src/lib/base/is-object.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { IS_THOROUGH } from '../../support/cases.ts';
import { CHECKED_METHODS, openMethod } from './public-methods.ts';

type Change = (given: unknown[]) => void;
/** Calls a function with its valid arguments after a change, and returns what it throws. */
type Attempt = (change: Change) => Promise<unknown>;

const circular: unknown[] = [];
circular.push(circular);
const WRONG: readonly unknown[] = [
  undefined,
  null,
  'x',
  Symbol('wrong'),
  ...(IS_THOROUGH ? [7, true, 1n, [], [null], {}, Object.create(null), () => 1, circular] : []),
];
/** The examples omit up to two arguments: an optional one, and the options. */
const OMITTED_MAX = 2;
/** A call may wait for ever, as for a lock. It has checked its arguments after this many turns of the event loop. */
const TURNS = 5;

/** These hash a password on another thread. That is slow, and must not outlast the test. */
const HASHING = /^shop\.users\.(register|update|login|startSession|resetPassword)$/;

const { field } = kvorum;
const fields = { name: field.text() };
const collection = kvorum.defineCollection('x', { schema: fields, key: 'name' });

test.each(CHECKED_METHODS)('%s throws only StoreErrors', async (method) => {
  captureWarnings();
  await using client = memoryStore({ time: 'virtual' });
  const attempt: Attempt = async (change) => {
    const { call, valid } = await openMethod(client, method);
    const failure = failureOf(call, valid, change);
    return HASHING.test(method) ? failure : Promise.race([failure, waitTurns()]);
  };
  const isTried = (name: string): boolean => !HASHING.test(method) || name === 'password';
  expect(await findForeignErrors(attempt, isTried)).toEqual([]);
});

test.each<[string, (...given: never) => unknown, readonly unknown[]]>([
  ['connect', kvorum.connect, ['127.0.0.1:1']],
  ['defineJob', kvorum.defineJob, ['x', { fields }]],
  ['defineWorkflow', kvorum.defineWorkflow, ['x', { input: fields }]],
  ['defineCollection', kvorum.defineCollection, ['x', { schema: fields, key: 'name' }]],
  ['defineMigration', kvorum.defineMigration, ['x', { collection }]],
  ['defineMachine', kvorum.defineMachine, [{ name: 'x', commands: {}, queries: {} }]],
  ['command', kvorum.command, [{ fields, apply: () => ({ result: 1 }) }]],
  ['query', kvorum.query, [{ fields, answer: () => 1 }]],
  ['field.integer', field.integer, []],
  ['field.text', field.text, []],
  ['field.list', field.list, [field.text()]],
  ['field.object', field.object, [fields]],
])('%s throws only StoreErrors', async (_, call, valid) => {
  captureWarnings();
  expect(await findForeignErrors((change) => failureOf(call, valid, change))).toEqual([]);
});

/** Tries each wrong value as each argument, and as each field that the call reads from an argument. */
async function findForeignErrors(
  attempt: Attempt,
  isTried: (field: string) => boolean = () => true,
): Promise<readonly string[]> {
  let count = 0;
  await attempt((given) => (count = given.length + OMITTED_MAX));
  const errors: string[] = [];
  for (let at = 0; at < count; at++) {
    for (const name of [undefined, ...[...(await findReadFields(attempt, at))].filter(isTried)]) {
      for (const value of WRONG) {
        const error = await attempt((given) => {
          given[at] = name === undefined ? value : { ...(given[at] as object), [name]: value };
        });
        if (error !== undefined && !(error instanceof kvorum.StoreError))
          errors.push(`${inspect(value)} as ${name ?? 'all'} of argument ${at + 1}: ${inspect(error)}`);
      }
    }
  }
  return errors;
}

async function findReadFields(attempt: Attempt, at: number): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  await attempt((given) => {
    const argument = given[at] ?? {};
    if (!isObject(argument) || argument.constructor !== Object) return;
    given[at] = new Proxy(argument, {
      get: (target, name) => {
        if (typeof name === 'string' && name !== 'constructor') names.add(name);
        return Reflect.get(target, name);
      },
    });
  });
  return names;
}

async function failureOf(
  call: (...given: never) => unknown,
  valid: readonly unknown[],
  change: Change,
): Promise<unknown> {
  const given = [...valid];
  change(given);
  const run = async (): Promise<undefined> => {
    const result = Object(await Reflect.apply(call, undefined, given));
    if (result instanceof kvorum.Client) await result.close();
    else if (Symbol.asyncIterator in result) await result[Symbol.asyncIterator]().next();
  };
  return run().catch((error: unknown) => error);
}

async function waitTurns(): Promise<undefined> {
  for (let turn = 0; turn < TURNS; turn++) await setImmediate();
}
