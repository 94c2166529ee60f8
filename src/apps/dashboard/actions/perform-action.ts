import { dismissAlert } from '../../../client/alerts/dismiss-alert.ts';
import type { Client } from '../../../client/client.ts';
import { type PlainObject } from '../../../client/collection/plain-objects.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { SCHEDULED_BODY } from '../../../client/jobs/run-job-schedule.ts';
import { defineWorkflow } from '../../../client/workflows/define-workflow.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { HOUR_MS } from '../../../lib/base/time-units.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { parseExactJson } from '../../../lib/codec/exact-json.ts';
import { rewordStored } from '../../../lib/text/reword-stored.ts';
import type { CommandResult } from '../../shared/post-command.ts';
import { valueOf, versionOf } from '../sources/document-fields.ts';
import { keyOfName } from '../sources/keys-source.ts';
import type { DashboardAction, DocumentAction, RunAction } from './action.ts';

export interface ActionContext {
  /** Client with the viewer's permissions and no others. */
  readonly client: Client;
  /** Name of the viewer; empty if it is not known. */
  readonly user: string;
}

/** Performs an action and describes the result. Rejects only for errors that are not a `StoreError`. */
export async function performAction(action: DashboardAction, context: ActionContext): Promise<CommandResult> {
  try {
    return await perform(action, context);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    const caveat = error.outcome === 'unknown' ? ' It may still have taken effect.' : '';
    return refused(`${rewordStored(error.message)} (${error.code}).${caveat}`);
  }
}

function perform(action: DashboardAction, context: ActionContext): Promise<CommandResult> {
  switch (action.kind) {
    case 'drain':
      return drain(action, context);
    case 'put':
      return put(action, context);
    case 'delete':
      return deleteKey(action, context);
    case 'restore':
      return restoreKey(action, context);
    case 'rollback':
      return rollBack(action, context);
    case 'silence':
      return silence(action, context);
    case 'dismiss':
      return dismiss(action, context);
    case 'queue':
      return changeQueue(action, context);
    case 'edit-document':
    case 'delete-document':
      return changeDocument(action, context);
    case 'retry-run':
    case 'retry-from':
    case 'promote-run':
    case 'signal-run':
    case 'cancel-run':
      return changeRun(action, context);
  }
}

async function drain(
  { service, id, undo }: Extract<DashboardAction, { kind: 'drain' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  const host = (await ifAllowed(client.registry.lookup(service)))?.find((each) => each.id === id)?.host;
  const { known } = await client.registry.heartbeat(service, id, { status: undo ? 'passing' : 'draining' });
  if (!known) return refused('The instance is no longer registered.');
  if (host !== undefined)
    return done(
      `The registry was changed, but the agent of the host ${host} may undo that. Run \`npx kvorum service drain${undo ? ' --undo' : ''}\` for this instance on that host.`,
    );
  return done(undo ? 'The instance receives new requests again.' : 'The instance receives no new requests.');
}

async function put(
  { key, value, ifRevision, keepTtl }: Extract<DashboardAction, { kind: 'put' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  const options = keepTtl ? { keepTtl } : {};
  const result = await client.kv.compareAndSet(key, { modRevision: ifRevision }, value, options);
  if (result.kind === 'put')
    return done(`The key was ${ifRevision === 0 ? 'created' : 'changed'} at revision ${result.revision}.`);
  const { current } = result;
  if (current === undefined) return refused('The key was deleted in the meantime, so nothing was changed.');
  // The viewer saves again if the response to the first attempt was lost.
  if (Buffer.from(value).equals(current.value))
    return done(`This value is saved, since revision ${current.modRevision}.`);
  if (ifRevision === 0) return refused('A key with this name exists, so this value was not saved.');
  return refused(
    `The key was changed in the meantime, at revision ${current.modRevision}, so this value was not saved.`,
  );
}

async function deleteKey(
  { key, ifRevision }: Extract<DashboardAction, { kind: 'delete' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  const result = await client.kv.compareAndDelete(keyOfName(key), { modRevision: ifRevision });
  if (result.kind !== 'condition-failed') return done('The key was deleted.');
  if (result.current === undefined) return done('The key is already deleted.');
  return refused('The key was changed in the meantime, so nothing was deleted.');
}

async function restoreKey(
  { key, revision, ifRevision }: Extract<DashboardAction, { kind: 'restore' }>,
  { client: { past } }: ActionContext,
): Promise<CommandResult> {
  const result = await past.rollback(keyOfName(key), revision, { ifRevision });
  // The viewer restores again if the response to the first attempt was lost.
  const { differences } = result.kind === 'replaced' ? result : await past.diff(keyOfName(key), revision);
  if (differences.length === 0) return done(`The key already is as it was at revision ${revision}.`);
  if (result.kind === 'conflict')
    return refused('The key was changed in the meantime, so nothing was restored.');
  return differences[0]?.kind === 'delete'
    ? done(`The key was deleted, since it did not exist at revision ${revision}.`)
    : done(`The key is restored to revision ${revision}.`);
}

async function rollBack(
  { revision, base, reason }: Extract<DashboardAction, { kind: 'rollback' }>,
  { client, user }: ActionContext,
): Promise<CommandResult> {
  const result = await client.gateway.rollback(revision, { base, author: user, message: reason });
  if (result.kind === 'live')
    return done(`Revision ${result.revision} is live, with the configuration of revision ${revision}.`);
  if (result.reason === 'unknown-revision') return refused(`Revision ${revision} is no longer retained.`);
  return refused(`Another configuration went live in the meantime, as revision ${result.revision}.`);
}

async function silence(
  { name, subject, hours, reason }: Extract<DashboardAction, { kind: 'silence' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  await client.alerts.silence({ name, ...(subject !== '' && { subject }), forMs: hours * HOUR_MS, reason });
  return done(`This alert is silenced for ${hours === 1 ? 'an hour' : `${hours} hours`}.`);
}

async function dismiss(
  { service, reason }: Extract<DashboardAction, { kind: 'dismiss' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  const result = await dismissAlert(client, service, { reason });
  if (result === 'no-alert') return refused('The alert is no longer open.');
  if (result === 'registered') return refused('The service has instances again, so its alert stays.');
  return done('The alert resolves shortly. It returns if the service registers and fails again.');
}

async function changeQueue(
  { queue: name, verb }: Extract<DashboardAction, { kind: 'queue' }>,
  { client }: ActionContext,
): Promise<CommandResult> {
  const queue = client.queue(name);
  switch (verb) {
    case 'return': {
      const count = await queue.returnFailed();
      return done(
        count === 1 ? 'One job will be retried.' : `${count.toLocaleString('en')} jobs will be retried.`,
      );
    }
    case 'run':
      return done(`Job ${await queue.send(SCHEDULED_BODY)} is waiting for a worker.`);
    case 'pause':
      await queue.pause();
      return done('The queue is paused. Workers start no jobs until it is resumed.');
    case 'resume':
      await queue.resume();
      return done('The queue is resumed. Workers start its jobs again.');
  }
}

async function changeDocument(action: DocumentAction, { client }: ActionContext): Promise<CommandResult> {
  const options = { force: 'force' in action && action.force, defaults: false };
  const advice =
    'Correct the value, edit the document through the application, or select "Ignore the schema".';
  const collection = await client.collections.openForTool(action.collection, options, { advice });
  const published = await client.collections.shapesOf(action.collection);
  const { key = '' } = (await client.collections.describe(action.collection)) ?? {};
  // The filter runs in the transaction that writes, which makes it a compare-and-swap.
  const range = {
    equal: [action.key],
    filter: (stored: PlainObject) => versionOf(published.withDefaults(stored)) === action.version,
  };
  const conflict = refused('The document was changed or deleted in the meantime, so nothing was written.');
  if (action.kind === 'delete-document')
    return (await collection.deleteMany(key, range)) === 0 ? conflict : done('The document was deleted.');
  const set = action.set.map((field) => [field.name, valueOf(field)] as const);
  const edit = (stored: PlainObject): PlainObject =>
    Object.fromEntries([...Object.entries(stored).filter(([name]) => !action.unset.includes(name)), ...set]);
  return (await collection.updateMany(key, range, edit)) === 0 ? conflict : done('The document was saved.');
}

async function changeRun(action: RunAction, { client }: ActionContext): Promise<CommandResult> {
  const { queue, id } = action;
  switch (action.kind) {
    case 'retry-run':
      return (await client.queue(queue).returnFailed(id)) === 0
        ? refused('The run is no longer a dead letter.')
        : done('The run will be retried.');
    case 'retry-from':
      return (await client
        .workflow(defineWorkflow(queue))
        .retry(id, { from: action.step, force: action.force }))
        ? done('The run will be retried. A worker first undoes that step and the later ones.')
        : refused('The run is no longer a dead letter.');
    case 'promote-run':
      return (await client.queue(queue).promote(id))
        ? done('The next attempt is due now.')
        : refused('The run is no longer in backoff.');
    case 'signal-run':
      return (await client.queue(queue).signal(id, action.name, parseExactJson(action.data)))
        ? done('The run has the signal.')
        : refused('The run has ended or given up, its wait has timed out, or it already has this signal.');
    case 'cancel-run': {
      const options = withoutUndefined({
        reason: action.reason || undefined,
        force: action.force || undefined,
      });
      return (await client.workflow(defineWorkflow(queue)).cancel(id, options))
        ? done('The run is cancelled.')
        : refused('The run has ended, is already undoing its steps, or has begun its pivot step.');
    }
  }
}

function done(text: string): CommandResult {
  return { isDone: true, text };
}

function refused(text: string): CommandResult {
  return { isDone: false, text };
}
