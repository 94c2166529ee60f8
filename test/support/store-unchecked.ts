import type { Client } from '../../src/client/client.ts';
import { builtInMachineClient } from '../../src/client/machine-client.ts';
import { GATEWAY_REQUESTS } from '../../src/core/machine/features/gateway/gateway-requests.ts';

/** Stores a gateway configuration that `gateway.apply` refuses, as a client of another release may. */
export async function storeUnchecked(client: Client, settings: object, base: number): Promise<void> {
  const command = {
    kind: 'apply',
    document: JSON.stringify(settings),
    base,
    author: '',
    message: '',
  } as const;
  await builtInMachineClient(client.channel, GATEWAY_REQUESTS).command(command, {});
}
