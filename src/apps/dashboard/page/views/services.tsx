import type { JSX } from 'preact';
import type { InstanceRow, InstancesData } from '../../sources/instances-data.ts';
import { ActionButton } from '../action-button.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { urlWith } from '../page-location.ts';
import { ServiceTable } from '../service-table.tsx';
import { ShardTable } from '../shard-table.tsx';
import type { ViewProps } from './view.ts';

/** Matches the first 8 hex digits of a random instance id, which are enough to recognize the instance. */
const RANDOM_START = /^[\da-f]{8}(?=-)/;

/** Shows all services, or the instances of the service named in the URL. */
export function Services({ pageState, location, filter }: ViewProps): JSX.Element {
  const service = location.get('service') ?? '';
  if (pageState.summary?.denied?.includes('services') === true) return <></>;
  const data = pageState.parts as Partial<InstancesData>;
  const { shards = [] } = data;
  if (service === '')
    return (
      <>
        {pageState.hasNoServices ? (
          <GettingStarted area="services" />
        ) : (
          <ServiceTable services={pageState.services} filter={filter} />
        )}
        {shards.length > 0 && <ShardTable rows={shards} filter={filter} />}
      </>
    );
  const { instances, total = 0 } = data.service === service ? data : {};
  return (
    <>
      <p>
        <a href={urlWith(location, { service: undefined, q: undefined })}>All services</a>
      </p>
      <DataTable
        title={`Instances of ${service}`}
        rows={instances ?? []}
        total={total}
        keyOf={({ id }) => id}
        columns={columnsOf(service)}
        filter={filter}
        wordsOf={({ name, address, note, tags, facts }) => [name, address, note, ...tags, ...facts]}
        notesOf={({ note }) => (note === '' ? [] : [note])}
      />
    </>
  );
}

function columnsOf(service: string): readonly Column<InstanceRow>[] {
  return [
    {
      title: 'Instance',
      cellOf: ({ name, address }) => (
        <>
          {shortName(name)} <span class="dim">{address}</span>
        </>
      ),
    },
    { title: 'Status', cellOf: ({ status }) => status },
    { title: 'Weight', kind: 'number optional', cellOf: ({ weight }) => weight },
    { title: 'In flight', kind: 'number optional', cellOf: ({ inFlight }) => inFlight ?? '–' },
    {
      title: 'Latency',
      kind: 'number optional',
      cellOf: ({ responseMs }) => (responseMs === undefined ? '–' : `${responseMs} ms`),
    },
    {
      title: 'Metadata',
      kind: 'optional dim long',
      cellOf: ({ tags, facts }) => [...tags, ...facts].join(', ') || '–',
    },
    {
      title: '',
      kind: 'number',
      cellOf: ({ id, name, status }) => {
        const isDraining = status === 'draining';
        const question = isDraining
          ? `Send new requests to ${shortName(name)} again?`
          : `Drain ${shortName(name)}? It finishes its requests and receives no new ones.`;
        return (
          status !== 'critical' && (
            <ActionButton
              label={isDraining ? 'Undrain' : 'Drain'}
              question={question}
              buildAction={() => ({ kind: 'drain', service, id, undo: isDraining })}
            />
          )
        );
      },
    },
  ];
}

function shortName(name: string): string {
  return RANDOM_START.exec(name)?.[0] ?? name;
}
