import { InvalidArgumentError } from 'commander';
import { formatLeaseId, type LeaseId } from '../../../../src/client/lease/lease-id.ts';
import { type CommandFailure, notFound } from '../../../output/failure.ts';

/** Parses a lease id: up to 16 hexadecimal digits, the format that etcdctl also prints. */
export function parseLeaseId(text: string): LeaseId {
  const [, digits] = /^(?:0x)?([\da-f]{1,16})$/i.exec(text) ?? [];
  if (digits === undefined)
    throw new InvalidArgumentError('It must be up to 16 hexadecimal digits, such as 2f1a.');
  return BigInt.asIntN(64, BigInt(`0x${digits}`));
}

/** Creates the failure for a lease that does not exist (exit status 1). */
export function leaseNotFound(id: LeaseId): CommandFailure {
  return notFound(`there is no lease ${formatLeaseId(id)}; it may have expired`);
}
