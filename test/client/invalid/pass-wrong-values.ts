/**
 * A child process on the virtual platform. It calls each method of the client with one wrong argument or option at a time.
 * The value must change the request, or be refused with a `StoreError`, and must not disturb other calls.
 */

import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { READ_OPTIONS, WATCH_OPTIONS, WRITE_OPTIONS } from '../../../src/client/calls/option-rules.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { isObject } from '../../../src/lib/base/is-object.ts';
import { CLIENT_ENTRY_POINTS, PARTS } from '../../stress/permissions/entry-points/client-entry-points.ts';
import { VirtualCluster } from '../../support/virtual/virtual-cluster.ts';
import { completesWithin } from '../../support/virtual/virtual-process.ts';
import { World } from '../../support/virtual/world.ts';
import { EXCEPTED_METHODS, INTERNAL_METHODS, type Methods } from './public-methods.ts';
import { recordRequests } from './record-requests.ts';

/** An argument, or one of its fields. */
interface Slot {
  readonly position: number;
  readonly field?: string;
}

/** Methods pass these on without reading them. */
const CHANNEL_OPTIONS = Object.keys({ ...READ_OPTIONS, ...WRITE_OPTIONS, ...WATCH_OPTIONS });
/** No call can follow `close`. `requestNode` is internal, and passes its arguments to `node:http`. */
const OMITTED: ReadonlySet<string> = new Set(['close', 'requestNode']);
/** The arguments and options that need not show in a call's requests, by their reason and method. `*` is any. */
const EXCEPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'it hashes a password on a real thread first, for which virtual time does not wait': {
    'shop.users.register': '*',
    'shop.users.login': '1',
    'shop.users.startSession': '*',
    'shop.users.resetPassword': '*',
  },
  'it takes effect only with data, a conflict or a later request, which the example lacks': {
    mirror: 'decode',
    migrate: 'fence onProgress',
    transact: 'attemptsMax',
    'kv.scan': 'snapshot',
    'kv.list': 'snapshot',
    'locks.break': 'fence',
    'past.rollback': 'message',
    'job().result': 'signal timeoutMs',
    'workflow().result': 'signal timeoutMs',
    'workflow().check': '0',
    'workflow().history': 'limit',
    'workflow().list': 'limit',
    'queue().history': 'limit',
    'queue().list': 'limit',
    'collection().update': '*',
    'collection().updateMany': '*',
    'collection().query': 'scanLimit',
    'collection().watch': 'filter',
    'collections.changes': 'clusterId',
  },
  "its first argument is the caller's own data, which may have any fields": {
    'collection().insert': '*',
    'collection().upsert': '*',
    'job().send': '0',
    'gateway.apply': '*',
  },
};
/** Generated values that are also defaults, or arguments of the examples. */
const USUAL_VALUES: ReadonlySet<string> = new Set(['true', 'Infinity', '[]', '1', '1n', '2', "'x'", "'y'"]);
/** A call may wait for ever, as for a lock. */
const WAIT_MS = 20;
const FOREIGN_ERROR = 'not a StoreError:';

const circular: unknown[] = [];
circular.push(circular);
const wrongValues: fc.Arbitrary<unknown> = fc.oneof(
  fc.constantFrom(NaN, -1, 1.5, Infinity, 2 ** 53, '17', 'x'.repeat(400), null, true),
  fc.constantFrom<unknown>(
    1n,
    Symbol('wrong'),
    () => 1,
    circular,
    Object.create(null),
    JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`),
  ),
  fc.anything({ maxDepth: 1, withDate: true, withMap: true, withSet: true, withTypedArray: true }),
);

const { seed, values } = JSON.parse(process.argv[2]!) as { readonly seed: number; readonly values: number };
process.emitWarning = () => undefined;
const report = { calls: 0, failures: [] as string[] };
for (const entry of Object.keys(CLIENT_ENTRY_POINTS).filter((name) => !OMITTED.has(name))) {
  await checkMethod(entry, entry);
  // The name in `queue(name)` is only sent by a later call.
  if (entry.includes('()')) await checkMethod(entry, entry.slice(0, entry.indexOf('()')));
}
console.info(JSON.stringify(report));

/** Calls an entry point with wrong values for one of the methods that it uses. */
async function checkMethod(entry: string, method: string): Promise<void> {
  const world = new World({ seed, latencyMs: 0.2 });
  const cluster = new VirtualCluster(world, 1);
  let label = entry;
  const main = async (): Promise<void> => {
    const events: string[] = [];
    const client = connect(cluster.endpoints, {
      onConnection: ({ kind }) => events.push(kind),
      resolve: () => Promise.resolve([]),
    });
    await client.kv.put('other', '');
    const requests = recordRequests(client.channel);
    const observe = async (run: () => Promise<string | undefined>): Promise<string> => {
      requests.length = 0;
      return JSON.stringify([await run(), requests]);
    };
    for (const slot of await findSlots(client, entry, method)) {
      for (const value of await fc.sample(wrongValues, { seed: seed + report.calls, numRuns: values })) {
        label = `${entry} with ${inspect(value)} at ${inspect(slot)} of ${method}`;
        report.calls++;
        const usual = await observe(() => call(client, entry, method, () => undefined));
        const odd = await observe(() =>
          call(client, entry, method, (parameters) => {
            const { position, field } = slot;
            parameters[position] =
              field === undefined ? value : { ...(parameters[position] as object), [field]: value };
          }),
        );
        if (odd.includes(FOREIGN_ERROR) && !INTERNAL_METHODS.includes(method))
          report.failures.push(`${label}: ${odd.slice(0, 400)}`);
        if (odd === usual && !isExcepted(entry, method, slot, value))
          report.failures.push(`${label}: no effect`);
        await client.kv.get('other');
        assert(!events.includes('disconnected'), 'the connection was lost');
      }
    }
    await client.kv.put('other', '');
  };
  await world.run(main).catch((error: unknown) => report.failures.push(`${label}: ${inspect(error)}`));
}

/** Returns a method's arguments, including one more for its options, and the fields that it reads from them. */
async function findSlots(client: Client, entry: string, method: string): Promise<readonly Slot[]> {
  const fields: Set<string>[] = [];
  await call(client, entry, method, (parameters) => {
    if (method === entry) parameters.push({});
    for (const [position, parameter] of parameters.entries()) {
      const isPlain = method === entry && isObject(parameter) && parameter.constructor === Object;
      const isJob = isPlain && 'input' in parameter && 'attempts' in parameter;
      const read = new Set(isPlain && !isJob ? CHANNEL_OPTIONS : []);
      fields.push(read);
      if (!isPlain) continue;
      parameters[position] = new Proxy(parameter, {
        get: (target, name) => {
          if (typeof name === 'string') read.add(name);
          return Reflect.get(target, name);
        },
      });
    }
  });
  return fields.flatMap((read, position) => [
    { position },
    ...Array.from(read, (field) => ({ position, field })),
  ]);
}

/** Whether a value may have no effect. */
function isExcepted(entry: string, method: string, { position, field }: Slot, value: unknown): boolean {
  const isAbsent =
    !value ||
    (isObject(value) && Object.getPrototypeOf(value) !== Array.prototype && inspect(value).endsWith('{}')) ||
    (isObject(value) &&
      value.constructor === Object &&
      Object.values(value).every((each) => each === undefined));
  // Such an entry point sends nothing. `odd-arguments.io.test.ts` checks the arguments that it ignores.
  const isBuilder = typeof CLIENT_ENTRY_POINTS[entry] !== 'function';
  const slots = Object.values(EXCEPTIONS).flatMap((each) => each[method]?.split(' ') ?? []);
  const isNamed = slots.includes('*') || slots.includes(field ?? `${position}`);
  return (
    isAbsent || USUAL_VALUES.has(inspect(value)) || isBuilder || isNamed || EXCEPTED_METHODS.includes(method)
  );
}

/** Calls an entry point, and returns its error, if any. `change` edits the arguments with which it calls `method`. */
async function call(
  client: Client,
  entry: string,
  method: string,
  change: (parameters: unknown[]) => void,
): Promise<string | undefined> {
  const { part, name } = resolveMethod(client, method);
  const prototype = Object.getPrototypeOf(part) as Methods;
  const original = prototype[name]!;
  prototype[name] = function (this: unknown, ...parameters) {
    prototype[name] = original;
    change(parameters);
    return original.apply(this, parameters);
  };
  const run = async (): Promise<void> => {
    const example = CLIENT_ENTRY_POINTS[entry];
    const result = await (typeof example === 'function' ? example(client) : part[name]!());
    if (isObject(result) && Symbol.asyncIterator in result)
      await (result as unknown as AsyncIterable<unknown>)[Symbol.asyncIterator]().next();
  };
  let failure: string | undefined;
  await completesWithin(
    WAIT_MS,
    run().catch(
      (error: unknown) =>
        void (failure = error instanceof StoreError ? String(error) : `${FOREIGN_ERROR} ${inspect(error)}`),
    ),
  );
  return failure;
}

function resolveMethod(client: Client, method: string): { readonly part: Methods; readonly name: string } {
  const path = method.split('.');
  const name = path.pop()!;
  return { part: PARTS[path.join('.')]!(client) as Methods, name };
}
