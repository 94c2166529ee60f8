import type { ReadRecords } from '../../../records/records.ts';
import { page } from '../../framework/page.ts';
import type { Steps } from '../../framework/steps.ts';
import { instancesAfterService, instancesOf } from './instance-records.ts';
import type {
  RegistryQueryResult,
  RegistryQuery,
  ServiceInstance,
  ServiceSummary,
} from './registry-types.ts';

/** Runs a query of the state machine `registry`. Yields after each instance visited, so that the caller can pause. */
export function queryRegistry(records: ReadRecords, query: RegistryQuery): Steps<RegistryQueryResult> {
  return query.kind === 'services' ? services(records, query) : lookup(records, query);
}

type ServicesQuery = Extract<RegistryQuery, { kind: 'services' }>;
type LookupQuery = Extract<RegistryQuery, { kind: 'lookup' }>;

function* services(records: ReadRecords, { after, limit }: ServicesQuery): Steps<RegistryQueryResult> {
  const { items, more } = yield* page(summaries(instancesAfterService(records, after)), limit);
  return { kind: 'services', services: items, more };
}

/** Yields a service's summary after its last instance, and undefined for each of its other instances. */
function* summaries(instances: Iterable<ServiceInstance>): Generator<ServiceSummary | undefined> {
  let service: string | undefined;
  let counts = { passing: 0, draining: 0, critical: 0 };
  let tags = new Set<string>();
  const summary = (): ServiceSummary | undefined =>
    service === undefined ? undefined : { service, ...counts, tags: [...tags].sort() };
  for (const instance of instances) {
    if (instance.service === service) yield undefined;
    else {
      yield summary();
      service = instance.service;
      counts = { passing: 0, draining: 0, critical: 0 };
      tags = new Set();
    }
    counts[instance.status]++;
    for (const tag of instance.tags) tags.add(tag);
  }
  yield summary();
}

function* lookup(records: ReadRecords, query: LookupQuery): Steps<RegistryQueryResult> {
  const { items, more } = yield* page(matching(records, query), query.limit);
  return { kind: 'lookup', instances: items, more };
}

/** Yields the instances that match, and undefined for each instance that does not. */
function* matching(records: ReadRecords, query: LookupQuery): Generator<ServiceInstance | undefined> {
  for (const instance of instancesOf(records, query.service, query.after))
    yield matches(instance, query) ? instance : undefined;
}

function matches(instance: ServiceInstance, { tags, meta, passingOnly }: LookupQuery): boolean {
  if (passingOnly && instance.status !== 'passing') return false;
  if (!tags.every((tag) => instance.tags.includes(tag))) return false;
  return Object.entries(meta).every(
    ([name, value]) => Object.hasOwn(instance.meta, name) && instance.meta[name] === value,
  );
}
