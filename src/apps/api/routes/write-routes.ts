/** Turns operations into routes: one for each operation, and one for a transaction of several. */

import { type TProperties, Type } from 'typebox';
import { type PlainObject, ownValue } from '../../../client/collection/plain-objects.ts';
import { InputValidator, invalidBodyField } from '../../shared/input-validator.ts';
import type { Method } from '../../shared/route.ts';
import type { ApiLimits } from '../api-limits.ts';
import type { ApiCall, ApiRoute } from '../api-route.ts';
import { CONDITION, ETAG_HEADER, etagOfRevision } from '../conditions.ts';
import { fieldReader, payload, requireObject, strictObject } from '../field-schemas.ts';
import { commit, type Committed, type Plan } from '../operations/commit.ts';
import { DATA_OPERATIONS } from '../operations/data-operations.ts';
import { JOB_OPERATIONS } from '../operations/job-operations.ts';
import type { ApiOperation, Step } from '../operations/operation.ts';

type Name = keyof typeof DATA_OPERATIONS | keyof typeof JOB_OPERATIONS;

interface SingleOptions {
  readonly status?: number;
  readonly query?: TProperties;
  /** Returns the operation's fields that the path and the query give. By default, the path's parameters. */
  readonly address?: (call: ApiCall) => PlainObject;
}

export const CONDITION_HEADERS: TProperties = { 'if-match': CONDITION, 'if-none-match': CONDITION };

const OPERATIONS: Readonly<Record<Name, ApiOperation>> = { ...DATA_OPERATIONS, ...JOB_OPERATIONS };
const REVISION = { revision: Type.Optional(Type.Integer({ description: 'Absent if nothing was written' })) };
const KEY_HEADER = {
  'idempotency-key': Type.Optional(
    Type.String({
      pattern: '^[ -~]{1,255}$',
      description: '1 to 255 ASCII characters, the same for each retry',
    }),
  ),
};

/** Creates the route of one operation, whose fields are the request's path, conditions and body. */
export function singleRoute(name: Name, method: Method, path: string, options: SingleOptions = {}): ApiRoute {
  const { status = 200, query = {}, address = (call) => call.path } = options;
  const operation = OPERATIONS[name];
  const { ifMatch, ifNoneMatch, document, ...others } = operation.fields;
  const inBody = Object.entries(others).filter(([field]) => !path.includes(`{${field}}`));
  const readFields = fieldReader(operation.fields);
  const result = Type.Object({ ...operation.result, ...REVISION });
  const locate: Plan['locate'] = (pointer) => ({
    in: path.includes(`{${pointer.slice(1)}}`) ? 'path' : 'body',
    pointer: document ? pointer.replace(/^\/document/, '') : pointer,
  });
  const readStep = (call: ApiCall): Step => {
    const { headers } = call.request;
    if (document && call.bytes.length === 0) throw invalidBodyField('', 'is empty: send the document');
    const fields: Record<string, unknown> = document ? { document: call.body } : requireObject(call.body, '');
    const outside = { ifMatch: headers['if-match'], ifNoneMatch: headers['if-none-match'], ...address(call) };
    for (const [field, value] of Object.entries(outside)) {
      if (value === undefined) continue;
      if (field in fields)
        throw invalidBodyField('', `must not have ${field}, which the path or a header gives`);
      fields[field] = value;
    }
    return { operation, fields: readFields(fields) };
  };
  return {
    operationId: name,
    method,
    path,
    summary: operation.summary,
    changes: true,
    ...(document && { needsBody: true }),
    query,
    headers: {
      ...KEY_HEADER,
      ...(ifMatch && CONDITION_HEADERS),
    },
    ...((name === 'putKey' || operation.result?.['etag']) && { responseHeaders: ETAG_HEADER }),
    ...(method !== 'DELETE' && {
      body: document ? payload('NewDocument') : strictObject(Object.fromEntries(inBody)),
    }),
    responses: { [status]: result, ...(operation.result?.['created'] && { 201: result }) },
    problems: ['key-reused', ...(ifMatch ? (['changed'] as const) : []), ...(operation.problems ?? [])],
    async handle(call) {
      const committed = await commit(call, { steps: [() => readStep(call)], locate });
      const {
        results: [first = {}],
        revision,
      } = committed;
      const etag = name === 'putKey' ? etagOfRevision(revision ?? 0) : first['etag'];
      return {
        status: first['created'] === true ? 201 : status,
        headers: typeof etag === 'string' ? { etag, ...replayHeader(committed) } : replayHeader(committed),
        body: Object.assign({}, first, { revision }),
      };
    },
  };
}

export function transactionRoute({ operationsMax: maxItems }: ApiLimits): ApiRoute {
  const all = Object.entries(OPERATIONS);
  const readers = new Map<unknown, (fields: PlainObject) => Step>();
  for (const [name, operation] of all) {
    const readFields = fieldReader(operation.fields);
    readers.set(name, (fields) => ({ operation, fields: readFields(fields) }));
  }
  const readStep = (given: unknown): Step => {
    const { op, ...fields } = requireObject(given, '');
    const read = readers.get(op);
    if (read === undefined)
      throw invalidBodyField('/op', `must be one of ${Object.keys(OPERATIONS).join(', ')}`);
    return read(fields);
  };
  const validator = new InputValidator({
    body: strictObject({ operations: Type.Array(Type.Unknown(), { maxItems }) }),
  });
  const schemas = all.map(([name, { fields, summary }]) =>
    Type.Object({ op: Type.Literal(name), ...fields }, { title: `${name}Operation`, description: summary }),
  );
  const result = Type.Partial(
    Type.Object(Object.assign({}, ...all.map(([, each]) => each.result)) as TProperties),
  );
  return {
    operationId: 'transact',
    method: 'POST',
    path: '/v1/transactions',
    summary: 'Apply several operations atomically',
    changes: true,
    headers: KEY_HEADER,
    body: strictObject({ operations: Type.Array(Type.Union(schemas), { maxItems }) }),
    responses: { 200: Type.Object({ results: Type.Array(result), ...REVISION }) },
    problems: ['key-reused', 'changed', 'unknown-path', ...all.flatMap(([, { problems = [] }]) => problems)],
    async handle(call) {
      const { body } = validator.check({ path: {}, query: [], headers: {}, body: call.body });
      const committed = await commit(call, {
        steps: (ownValue(body, 'operations') as readonly unknown[]).map((each) => () => readStep(each)),
        locate: (pointer, at) => ({ in: 'body', pointer: `/operations/${at}${pointer}` }),
      });
      const { results, revision } = committed;
      return { status: 200, headers: replayHeader(committed), body: { results, revision } };
    },
  };
}

function replayHeader({ isReplay }: Committed): Readonly<Record<string, string>> {
  return isReplay ? { 'idempotent-replayed': 'true' } : {};
}
