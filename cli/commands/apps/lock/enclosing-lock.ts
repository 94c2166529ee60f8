import type { Command } from 'commander';
import { toBinary } from '../../../../src/client/bytes.ts';
import type { Fence } from '../../../../src/core/machine/store/keys/kv-types.ts';
import { context } from '../../../context.ts';
import { badUsage } from '../../../output/failure.ts';

/** The `--if-locked` flag: the command takes effect only while the enclosing `kvorum lock` still holds its lock. */
export interface IfLockedFlag {
  readonly ifLocked?: boolean;
}

export function addIfLockedFlag(command: Command): Command {
  return command.option(
    '--if-locked',
    'only if the `kvorum lock` that runs this script still holds its lock',
  );
}

/** Returns the lock name and fencing token of the enclosing `kvorum lock`, if `--if-locked` is set. */
export function enclosingLockFence({ ifLocked }: IfLockedFlag): { readonly fence?: Fence } {
  if (ifLocked !== true) return {};
  const { KVORUM_LOCK: name, KVORUM_LOCK_TOKEN: token } = context().env;
  if (name === undefined || token === undefined)
    throw badUsage('--if-locked works only in a script that `kvorum lock NAME -- COMMAND` runs');
  return { fence: { lock: toBinary(name), token: Number(token) } };
}
