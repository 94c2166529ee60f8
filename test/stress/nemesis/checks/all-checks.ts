import { checkAppends } from './appends.ts';
import { checkDocuments } from './documents.ts';
import type { Check } from './evidence.ts';
import { checkJobs } from './jobs.ts';
import { checkLeases } from './leases.ts';
import { checkLocks } from './locks.ts';
import { checkPermissions } from './permissions.ts';
import { checkQueues } from './queues.ts';
import { checkAgainstEvents, checkRegisters, checkStaleness, checkOrderOfLog } from './registers.ts';
import { checkRegistry } from './registry.ts';
import { checkCounters, checkSets } from './sets-and-counters.ts';
import { checkShop } from './shop.ts';
import { checkSingleWriterKeys } from './single-writer-keys.ts';
import { checkTransfers } from './transfers.ts';
import { checkWatches } from './watches.ts';

/** The checks of a run, keyed by the guarantee that each verifies. */
export const CHECKS: Readonly<Record<string, Check>> = {
  'registers are linearizable, key by key': checkRegisters,
  'all answers agree with one order of the log and with real time': checkOrderOfLog,
  'every answer is what the order of all changes says': checkAgainstEvents,
  'stale reads are no staler than they may be': checkStaleness,
  'lists hold every acknowledged element once, in order': checkAppends,
  'sets hold everything that was acknowledged': checkSets,
  'each put under overload did what its client was told': checkSingleWriterKeys,
  'counters moved once for each call': checkCounters,
  'watches saw every event once, in order': checkWatches,
  'instances lived as long as they were told': checkRegistry,
  'keys lived as long as their leases': checkLeases,
  'no write under a lock was lost': checkLocks,
  'the work of each message was done once': checkQueues,
  'each job was done once, and each time of a schedule': checkJobs,
  'users did what their rights allowed, and no more': checkPermissions,
  'the shop lost no piece and no order': checkShop,
  'transfers took effect as a whole, once or not at all': checkTransfers,
  'transactions on documents are serializable, without phantoms': checkDocuments,
};
