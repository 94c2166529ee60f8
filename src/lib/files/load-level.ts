import type { Level } from 'level';
import { errorMessage, StoreError } from '../base/errors.ts';
import { refuseNetworkShare } from '../platform/refusals.ts';

const ADVICE =
  'Install Kvorum on this host again. If LevelDB is not prebuilt for it, install Python and a C++ compiler, and run ' +
  '`npx node-gyp rebuild` in node_modules/classic-level; on Windows, you can use WSL 2 instead. Clients need no addon.';

/** The package is resolved once, since an upgrade may replace it under a running node. */
let loaded: typeof Level | undefined;

/**
 * Loads LevelDB with its native addon.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function loadLevel(): Promise<typeof Level> {
  try {
    loaded ??= (await import('level')).Level;
    return loaded;
  } catch (cause) {
    const [reason] = errorMessage(cause).split('\n');
    const message = `a node needs LevelDB's native addon, which cannot be loaded: ${reason}`;
    throw new StoreError('CONFIG_INVALID', message, { cause, advice: ADVICE });
  }
}

/**
 * Checks that this host can store a node's data in a directory. Writes nothing.
 *
 * @throws StoreError CONFIG_INVALID
 */
export async function requireStorage(directory: string): Promise<void> {
  refuseNetworkShare(directory);
  await loadLevel();
}
