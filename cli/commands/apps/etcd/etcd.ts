import type { Command } from 'commander';
import { addEtcdImportCommand } from './import.ts';
import { addEtcdStartCommand } from './start.ts';

/** Adds `kvorum etcd`, which lets etcd clients use the cluster. */
export function addEtcdCommand(program: Command): void {
  const etcd = program.command('etcd').description('Serve the etcd API, for etcdctl, Kubernetes and others');
  addEtcdStartCommand(etcd);
  addEtcdImportCommand(etcd);
}
