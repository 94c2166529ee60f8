import type { Target } from '../../src/client/target/resolve-target.ts';
import { clusterName } from '../../src/lib/text/cluster-name.ts';
import { context } from '../context.ts';
import { note } from '../output/output.ts';
import { printable } from '../output/printable.ts';

/** A command has one target, but may connect several times. */
const noted = new WeakSet<Target>();

/** Names the cluster on a terminal if a saved login chose it, since nothing in the command or its directory shows that. */
export function noteLoginTarget({
  target,
  json,
}: {
  readonly target: Target;
  readonly json?: boolean;
}): void {
  const { source, login, endpoints, reason } = target;
  if (source !== 'login' || json === true || !context().stderr.isTTY || noted.has(target)) return;
  noted.add(target);
  const name = login?.clusterId === undefined ? 'the cluster' : `cluster ${clusterName(login.clusterId)}`;
  note(printable(`using ${name} at ${endpoints}, from ${reason}`));
}
