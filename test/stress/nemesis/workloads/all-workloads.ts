import { appendWorkload } from './append.ts';
import { counterWorkload } from './counter.ts';
import { documentsWorkload } from './documents.ts';
import { jobsWorkload } from './jobs.ts';
import { leaseWorkload } from './lease.ts';
import { lockWorkload } from './lock.ts';
import { permissionsWorkload } from './permissions.ts';
import { queueWorkload } from './queue.ts';
import { registerWorkload } from './register.ts';
import { registryWorkload } from './registry.ts';
import { setWorkload } from './set.ts';
import { shopWorkload } from './shop.ts';
import { transferWorkload } from './transfer.ts';
import type { Workload } from './workload.ts';

/** Workload factories, by workload name. */
export const WORKLOADS: Readonly<Record<string, () => Workload>> = {
  register: () => registerWorkload(5),
  append: () => appendWorkload(3),
  set: () => setWorkload(2),
  counter: () => counterWorkload(3),
  registry: () => registryWorkload(3),
  shop: () => shopWorkload(3),
  lease: () => leaseWorkload(3),
  lock: () => lockWorkload(3),
  queue: () => queueWorkload(3),
  jobs: () => jobsWorkload(1),
  rights: () => permissionsWorkload(3),
  transfer: () => transferWorkload(3),
  documents: () => documentsWorkload(2),
};
