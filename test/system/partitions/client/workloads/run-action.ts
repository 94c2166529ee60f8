import type { Application } from '../application.ts';
import type { Action, ActionKind } from '../plan.ts';
import { sendJob } from './jobs.ts';
import { abort, burst, deleteKey, increment, put, read, transact, txn } from './keys.ts';
import { holdLease } from './leases.ts';
import { holdLock, observe } from './locks.ts';
import { order } from './orders.ts';
import { register, view } from './services.ts';
import { mirror, watch, watchThenRead } from './watches.ts';

const WORKLOADS: { [Kind in ActionKind]: (app: Application, action: Action<Kind>) => Promise<void> } = {
  put,
  delete: deleteKey,
  txn,
  transact,
  increment,
  read,
  burst,
  abort,
  watch,
  'watch-then-read': watchThenRead,
  mirror,
  lease: holdLease,
  lock: holdLock,
  observe,
  register,
  view,
  order,
  job: sendJob,
};

/** Starts an action in its application's process. Each workload adds its own checks. */
export function runAction<Kind extends ActionKind>(
  app: Application,
  action: Action<Kind> & { kind: Kind },
): void {
  app.process.run(() => WORKLOADS[action.kind as Kind](app, action));
}
