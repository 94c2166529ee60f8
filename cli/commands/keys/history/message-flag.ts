/** The flag `--message` of `import` and `history rollback`. */

import { isOneKey, type KeyOrPrefix } from '../../../../src/client/mvcc/replace-keys.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { noteWarning } from '../../../output/output.ts';

/** Why a revision is made. */
export interface MessageFlag {
  readonly message?: string;
}

/** Warns if a message was typed for keys that lie within no kept prefix. */
export async function warnUnlessKept(
  { client, call }: CliContext,
  keys: KeyOrPrefix,
  { message }: MessageFlag,
): Promise<void> {
  if (message === undefined) return;
  try {
    await client.past.keptFloor(isOneKey(keys) ? keys : keys.prefix, call);
  } catch (error) {
    // The user of a single key may not ask. Any other failure will stop the change too.
    if (!(error instanceof StoreError)) throw error;
    if (error.code === 'BAD_REQUEST')
      noteWarning(
        '--message is recorded only under a kept prefix. Add one with `npx kvorum history keep --prefix PREFIX --revisions 100`.',
      );
  }
}
