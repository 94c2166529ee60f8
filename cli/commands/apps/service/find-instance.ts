import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { notFound } from '../../../output/failure.ts';
import { addressOf } from './address.ts';

/** Finds an instance of a service; undefined if there is none with this id. */
export async function findInstance(
  { client, call }: CliContext,
  service: string,
  id: string,
): Promise<ServiceInstance | undefined> {
  return (await client.registry.lookup(service, call)).find((instance) => instance.id === id);
}

/** Whether this is the only instance of the service that accepts requests. */
export async function isLastPassing(
  { client, call }: CliContext,
  instance: ServiceInstance,
): Promise<boolean> {
  const { service, id, status } = instance;
  if (status !== 'passing') return false;
  const passing = await client.registry.lookup(service, { ...call, passingOnly: true });
  return passing.every((other) => other.id === id);
}

/** Describes in one line which instance is removed, and the effect on its service. */
export async function lossOf(work: CliContext, instance: ServiceInstance): Promise<string> {
  const { service, id, status } = instance;
  const end = (await isLastPassing(work, instance))
    ? `; no instance of ${service} will then accept requests`
    : '';
  return `${service}/${id} at ${addressOf(instance)} (${status})${end}`;
}

export function instanceNotFound(service: string, id: string): Error {
  return notFound(`service ${service} has no instance with id ${id}`);
}
