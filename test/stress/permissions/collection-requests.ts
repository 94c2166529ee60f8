import type {
  CollectionCommand,
  CollectionQuery,
} from '../../../src/core/machine/features/collection/collection-types.ts';
import { type Draw, fixedRequest, type GeneratedRequest, type RequestGenerators } from './draw.ts';
import { SERVICES as NAMES } from './edges.ts';
import { every, type Need, only } from './rules.ts';

export const COLLECTIONS = 'kvorum-collection';

const index = { name: 'bySecret', on: ['secret'] };
export const DEFINITION: object = { key: 'id', indexes: [index] };
const SPAN = { index, from: '', to: '\x08' };

function request(verb: 'read' | 'write' | 'own', fields: object = {}): (draw: Draw) => GeneratedRequest {
  return (draw) => {
    const collection = draw.pick(NAMES);
    return { body: { collection, ...fields }, need: (may) => may(verb, COLLECTIONS, only(collection)) };
  };
}

function readingWrite(fields: object): (draw: Draw) => GeneratedRequest {
  return (draw) => {
    const collection = draw.pick(NAMES);
    return {
      body: { collection, ...fields },
      need: (may) =>
        may('read', COLLECTIONS, only(collection)) && may('write', COLLECTIONS, only(collection)),
    };
  };
}

export const COLLECTION_COMMANDS: RequestGenerators<CollectionCommand['kind']> = {
  write: request('write', { mode: 'merge', document: '{"id":1}', definition: DEFINITION }),
  define: request('write', { definition: DEFINITION }),
  publish: request('write', { shape: '[{"kind":"any"}]' }),
  delete: request('write', { keyField: 'id', key: 2 }),
  increment: readingWrite({ keyField: 'id', key: 1, field: 'n', by: 1, initial: 0 }),
  'insert-many': request('write', { mode: 'replace', documents: ['{"id":3}'], definition: DEFINITION }),
  'delete-span': readingWrite({ ...SPAN, to: '\x01' }),
  'time-to-live': request('read', { keyField: 'id', keys: [1, 2] }),
  drop: request('own'),
  'drop-index': request('own', { index: index.name }),
  limit: (draw) => ({
    body: { collection: draw.pick(NAMES) },
    need: (may) => may('write', 'cluster', only('quota')),
  }),
};

export const COLLECTION_QUERIES: RequestGenerators<CollectionQuery['kind']> = {
  get: request('read', { keyField: 'id', key: 1 }),
  'get-many': request('read', { keyField: 'id', keys: [1, 2] }),
  page: request('read', { ...SPAN, limit: 9 }),
  count: request('read', SPAN),
  describe: request('read'),
  list: (draw) => {
    const prefix = draw.pick(['', ...NAMES]);
    return { body: { prefix }, need: (may) => may('read', COLLECTIONS, (name) => name.startsWith(prefix)) };
  },
  quotas: fixedRequest((may) => may('read', 'cluster', only('quota'))),
};

export const documentsComparison: (draw: Draw) => GeneratedRequest = request('read', {
  target: 'documents',
  ...SPAN,
  count: 1,
});

/** A selection that may reach beyond one collection requires permission for all of them. */
export function collectionWatch(draw: Draw): { readonly selection: object; readonly need: Need } {
  const name = draw.pick(NAMES);
  const within = [
    { key: `${name}/1` },
    { key: `${name}/`, prefix: true },
    { key: `${name}/`, to: `${name}0` },
    { key: `${name}#`, prefix: true },
    { key: `${name}#bySecret#`, to: `${name}#bySecret#\x08` },
    { key: `${name}#`, to: `${name}$` },
  ];
  const beyond = [
    { key: '', prefix: true },
    { key: name, prefix: true },
    { key: name, to: `${name}0` },
    { key: `${name}/`, to: '' },
    { key: `${name}/`, to: `${name}0\0` },
    { key: `${name}#`, to: `${name}/` },
    { key: `${name}#`, to: 'z' },
  ];
  const isWithin = draw.chance(0.6);
  return {
    selection: { prefix: false, ...draw.pick<object>(isWithin ? within : beyond) },
    need: (may) => may('read', COLLECTIONS, isWithin ? only(name) : every),
  };
}
