import { errorMessage } from '../../lib/base/errors.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import type { EventLog } from '../../node/event-log.ts';
import { startNode } from '../../node/node.ts';
import type { RunningNode } from '../../node/running-node.ts';
import { acceptedSpareTermsIn, forgetSpareTermsIn } from './accepted-spare-terms.ts';
import { discardBootstrapState, isLeftOut, resolveHosts } from './bootstrap-or-join.ts';
import { identityOf } from './join.ts';
import type { LaunchOptions } from './launch-options.ts';
import { loopbackWarning } from './loopback-warning.ts';
import { settingsFrom } from './settings.ts';
import { tlsFrom } from './tls-options.ts';
import { waitForDisk } from './wait-for-disk.ts';
import { waitForSpace } from './wait-for-space.ts';

/** Lets the caller stop a node that is still being launched. */
export interface LaunchControl {
  readonly isStopRequested: boolean;
  /** Receives each node as soon as it runs. */
  onStarted(node: RunningNode): void;
}

/**
 * Starts a node, which founds or joins its cluster if its directory is new. If the other hosts turn out to have a
 * cluster without this founder, it starts again and joins them. A learner or spare then seeks its role in the background.
 *
 * @throws StoreError if the node cannot start
 */
export async function launchNode(
  launchOptions: LaunchOptions,
  log: EventLog,
  control: LaunchControl,
): Promise<RunningNode> {
  for (let joins = false; ; joins = true) {
    await waitForDisk(launchOptions.dir, log);
    const options = await resolveHosts(launchOptions, log, { joins });
    const message = loopbackWarning(options);
    if (message !== undefined) log.warn('out of reach', { message });
    const settings = await settingsFrom(options, await identityOf(options, log));
    const node = await waitForSpace(log, () => startNode(settings, { log, waitsForAddress: true }));
    control.onStarted(node);
    await writeListenFile(node, launchOptions, log);
    const isFounding = launchOptions.hosts !== undefined && node.status().role === 'forming';
    if (!isFounding || !(await isLeftOut(node, options, () => control.isStopRequested))) {
      await seekRole(node, options, log);
      return node;
    }
    log.warn('the cluster exists already', { next: 'this node joins it' });
    await node.stop();
    await discardBootstrapState(launchOptions.dir);
  }
}

/** A failure is not fatal, since a node must start even if its disk is full. */
async function writeListenFile(
  { address }: RunningNode,
  { listenFile }: LaunchOptions,
  log: EventLog,
): Promise<void> {
  try {
    if (listenFile !== undefined) await replaceFile(listenFile, `${address}\n`);
  } catch (error) {
    log.warn('listen file not written', { message: errorMessage(error) });
  }
}

async function seekRole(node: RunningNode, options: LaunchOptions, log: EventLog): Promise<void> {
  const { dir, after: afterMs, reportOnly: dryRun } = options;
  if (node.wish !== undefined) {
    const { seekPromotion } = await import('./promotion.ts');
    void seekPromotion(node, log, { dir, tls: tlsFrom(options) });
  }
  if (options.spare === true) {
    const { offerSpare } = await import('./offer-spare.ts');
    const accepted = acceptedSpareTermsIn(dir);
    void offerSpare(node, log, { dir, tls: tlsFrom(options), terms: { afterMs, dryRun }, accepted });
  } else {
    await forgetSpareTermsIn(dir).catch((error: unknown) =>
      log.warn('spare flags not deleted', { message: errorMessage(error) }),
    );
  }
}
