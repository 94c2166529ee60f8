import { toBinary } from '../../../../src/client/bytes.ts';
import { findRule } from '../../../../src/core/machine/store/secrets/secret-requests.ts';
import type { BackupHeader } from '../../../../src/node/backup/backup-file.ts';
import type { BackedUpKey } from '../../../../src/node/backup/backup-keys.ts';
import type { CliContext } from '../../../connection/data-command.ts';

/**
 * Returns a function that encrypts a backup's key of a protected prefix to the current readers, unless it is so already.
 * Each pass over the backup gets the same bytes.
 */
export async function secretRestorer(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  { revision }: BackupHeader,
): Promise<(entry: BackedUpKey) => Promise<BackedUpKey>> {
  const rules = await client.secrets.rules(call);
  const values = new Map<string, Uint8Array>();
  return async (entry) => {
    const key = toBinary(entry.key);
    const rule = findRule(rules, key);
    if (rule === undefined) return entry;
    const earlier = { value: entry.value, modRevision: revision };
    const value =
      values.get(key) ??
      (await client.secrets.encryptAgain(rule, key, earlier, await client.kv.get(entry.key, call)));
    values.set(key, value);
    return { ...entry, value };
  };
}
