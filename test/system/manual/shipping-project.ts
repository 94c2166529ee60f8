import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { onTestFinished } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { Order } from '../../../src/core/machine/features/shop/shop-types.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks, SERVICES_AND_ORDERS } from './pages.ts';
import { createProject, writeBlock } from './project.ts';

/** Writes the files of the guide "Services and orders" into a new project, and returns their directory. */
export function writeShippingProject(): string {
  const project = temporaryDirectory();
  createProject(project);
  const blocks = codeBlocks(SERVICES_AND_ORDERS).filter(({ file }) => file !== undefined);
  return dirname(blocks.map((block) => writeBlock(project, block))[0]!);
}

type StartFulfilment = (
  client: Client,
  book: (order: Order, key: string) => Promise<string>,
  recall: (key: string) => Promise<void>,
) => Promise<void>;

/** Loads the guide's worker into this process. */
export async function importFulfilment(): Promise<StartFulfilment> {
  return (await import(pathToFileURL(join(writeShippingProject(), 'fulfilment.ts')).href)).startFulfilment;
}

/** Starts a carrier's server for the rest of the test, and returns its port. It responds once `onBooking` has returned. */
export async function startCarrier(onBooking: (request: IncomingMessage) => void): Promise<number> {
  const server = createServer((request, response) => {
    onBooking(request);
    response.end();
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
