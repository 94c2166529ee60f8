import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { ViewSource } from '../../../src/apps/dashboard/sources/view-source.ts';
import type { Client } from '../../../src/client/client.ts';

/** Runs the source of a view until its data meets a condition. */
export async function dataWhen<Data>(
  source: ViewSource,
  client: Client,
  query: string,
  isWanted: (data: Data) => boolean,
): Promise<Data> {
  const { signal } = new AbortController();
  for await (const data of source({
    client,
    guide: GATEWAY_GUIDE,
    query: new URLSearchParams(query),
    signal,
  }))
    if (isWanted(data as Data)) return data as Data;
  throw new Error('the source ended');
}

export function firstData<Data>(source: ViewSource, client: Client, query: string): Promise<Data> {
  return dataWhen<Data>(source, client, query, () => true);
}
