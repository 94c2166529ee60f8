import { collectionsIn, readUsage } from '../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type { ReadSpaces } from '../../core/records/spaces.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';

/** Maximum number of collections that have metrics: the first by name. */
const COLLECTIONS_SHOWN_MAX = 1_000;
const STATES = ['building', 'ready', 'failed'] as const;

/** Returns the metrics of each collection. */
export function collectionMetrics(spaces: ReadSpaces | undefined): readonly Metric[] {
  if (spaces === undefined) return [];
  const records = spaces.space(COLLECTIONS);
  const found = collectionsIn(records, COLLECTIONS_SHOWN_MAX);
  const collections = found.map((each) => ({ ...each, ...readUsage(records, each) }));
  return [
    {
      kind: 'gauge',
      name: 'kvorum_collection_documents',
      help: 'Documents in a collection.',
      samples: collections.map(({ name, documents }) => ({ labels: { collection: name }, value: documents })),
    },
    {
      kind: 'gauge',
      name: 'kvorum_collection_bytes',
      help: 'Size of the documents of a collection, as JSON.',
      samples: collections.map(({ name, bytes }) => ({ labels: { collection: name }, value: bytes })),
    },
    {
      kind: 'gauge',
      name: 'kvorum_collection_indexes',
      help: 'Indexes of a collection, by state.',
      samples: collections.flatMap(({ name, indexes }) =>
        STATES.map((state) => ({
          labels: { collection: name, state },
          value: indexes.filter((index) => index.state === state).length,
        })),
      ),
    },
  ];
}
