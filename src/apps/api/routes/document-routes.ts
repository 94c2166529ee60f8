import { Type } from 'typebox';
import { own } from '../../../client/collection/plain-objects.ts';
import { RANGE_OPTIONS } from '../../../client/collection/queries/index-range.ts';
import { fieldShape } from '../../../client/collection/shape/check-shape.ts';
import { PAGE_DOCUMENTS_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { findRoundedInteger } from '../../../lib/codec/exact-json.ts';
import { invalidBodyField, invalidFieldsProblem } from '../../shared/input-validator.ts';
import type { ApiCall, ApiRoute } from '../api-route.ts';
import { conditionalRead, etagOfDocument } from '../conditions.ts';
import {
  CURSOR,
  fieldReader,
  optionalInteger,
  optionalText,
  payload,
  strictObject,
} from '../field-schemas.ts';
import { noDocumentProblem, TTL } from '../operations/data-operations.ts';
import { CONDITION_HEADERS, singleRoute } from './write-routes.ts';

const DOCUMENTS = '/v1/collections/{collection}/documents';
const DOCUMENT = `${DOCUMENTS}/{key}`;
const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const KEY_TYPE = {
  keyType: Type.Optional(
    Type.Enum(['text', 'number'], {
      description: 'The key is text by default, unless the schema allows only numbers',
    }),
  ),
};
const QUERY = {
  index: optionalText('By default, the key'),
  ...Object.fromEntries(Object.keys(RANGE_OPTIONS).map((name) => [name, Type.Optional(Type.Unknown())])),
  startsWith: Type.Optional(Type.String()),
  limit: optionalInteger('Maximum number of documents', 1, PAGE_DOCUMENTS_MAX),
  reverse: Type.Optional(Type.Boolean()),
  cursor: optionalText('From the previous page'),
};

export function documentRoutes(): readonly ApiRoute[] {
  return [
    singleRoute('insert', 'POST', DOCUMENTS, { status: 201, query: { ttlMs: TTL }, address }),
    GET_DOCUMENT,
    singleRoute('replace', 'PUT', DOCUMENT, { query: { ttlMs: TTL, ...KEY_TYPE }, address }),
    singleRoute('update', 'PATCH', DOCUMENT, { query: KEY_TYPE, address }),
    singleRoute('delete', 'DELETE', DOCUMENT, { query: KEY_TYPE, address }),
    queryRoute(),
  ];
}

const GET_DOCUMENT: ApiRoute = {
  operationId: 'get',
  method: 'GET',
  path: DOCUMENT,
  summary: 'Read a document',
  query: KEY_TYPE,
  headers: CONDITION_HEADERS,
  answers: { 200: payload('Document'), 304: undefined },
  problems: ['not-found', 'changed'],
  handle: (api) =>
    api.client.transact(async (tx) => {
      const key = keyIn(api);
      const documents = tx.collection(api.definitions.get('collection', api.path['collection']));
      const document = await documents.get(key);
      const etag = etagOfDocument(documents, key);
      if (etag === undefined) throw noDocumentProblem(key);
      return conditionalRead(api.request, etag, document as object);
    }, api.call),
};

function queryRoute(): ApiRoute {
  const readFields = fieldReader(QUERY);
  return {
    operationId: 'query',
    method: 'POST',
    path: '/v1/collections/{collection}/query',
    summary: 'Read a page of documents by an index',
    body: strictObject(QUERY),
    answers: {
      200: Type.Object({
        documents: Type.Array(payload('Document')),
        cursor: CURSOR,
        previous: optionalText('The cursor of the page before this one'),
        revision: Type.Integer(),
      }),
    },
    problems: ['index-unusable'],
    async handle({ client, definitions, path, body, call }) {
      const defined = definitions.get('collection', path['collection']);
      const { index: given = defined.key, ...range } = readFields(body);
      const names = [defined.key, ...defined.indexes.map(({ name }) => name)];
      const index = names.find((name) => name === given);
      if (index === undefined) throw invalidBodyField('/index', `must be one of ${names.join(', ')}`);
      const documents = client.collection(defined);
      const query = () => documents.query(index as never, { ...range, ...call } as never);
      // Calling `ready` first would let a failed index block the queries that its repair needs.
      const page = await query().catch((error: unknown) => {
        if (error instanceof StoreError && error.code === 'INDEX_UNKNOWN')
          return documents.ready(call).then(query);
        throw error;
      });
      return { status: 200, body: { ...page, cursor: page.cursor ?? null } };
    },
  };
}

function address(call: ApiCall): Readonly<Record<string, unknown>> {
  return { ...call.path, key: 'key' in call.path ? keyIn(call) : undefined, ttlMs: own(call.query, 'ttlMs') };
}

function keyIn({ definitions, path: { collection, key = '' }, query }: ApiCall): DocumentKey {
  const { shape, key: keyField } = definitions.get('collection', collection);
  const kinds = fieldShape(shape.stored, keyField).filter(({ kind }) => kind !== 'absent');
  const isNumeric = kinds.length > 0 && kinds.every(({ kind }) => kind === 'number' || kind === 'integer');
  if ((own(query, 'keyType') ?? (isNumeric ? 'number' : 'text')) === 'text') return key;
  if (JSON_NUMBER.test(key) && findRoundedInteger(key) === undefined) return Number(key);
  throw invalidFieldsProblem([{ in: 'path', pointer: '/key', detail: 'must be a number' }]);
}
