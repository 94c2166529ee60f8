import { text } from 'node:stream/consumers';
import type { Command } from 'commander';
import { NodeConditions } from '../../../../src/apps/alerts/conditions/node-conditions.ts';
import type { Client } from '../../../../src/client/client.ts';
import {
  type EvaluatedNode,
  type NodeCondition,
  PROBLEMS,
} from '../../../../src/client/cluster/cluster-state.ts';
import { DEFAULT_DIRECTORY } from '../../../../src/client/default-endpoints.ts';
import type { CallOptions } from '../../../../src/client/options.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { rewordStored } from '../../../../src/lib/text/reword-stored.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { localNodeAdvice } from '../../../connection/local-advice.ts';
import { NODE_FORMS, nodeIdOf, parseNode } from '../../../input/node-name.ts';
import { type CommandFailure, notFound } from '../../../output/failure.ts';
import { findNodeByName, inspectCluster, requireAccess } from '../../../shared/inspect-cluster.ts';
import { spareNotes } from '../../clusters/member/spare-notes.ts';
import { type Finding, printFinding } from './finding.ts';

const SPARES_TIMEOUT_MS = 1_000;
/** Maximum number of events that are searched for a replaced node. */
const EVENTS_MAX = 1_000;

/** Next steps for node conditions that do not resolve by waiting. */
const NEXT_STEPS: { readonly [Condition in NodeCondition]?: string } = {
  'cut-off': 'Repair the network between this node and the leader.',
  'out-of-reach': 'Check the network between this host and the node.',
  hanging: 'Its process hangs, or the network drops its responses. Check its host, and restart it.',
  silent: 'Start it, and check the end of its log if it does not stay up.',
};

/** Adds `kvorum why unready`. */
export function addUnreadyCommand(parent: Command): void {
  const command = dataCommand(parent, 'unready', 'Why a node is not ready', [
    'npx kvorum why unready n2',
    'npx kvorum why unready 10.0.0.2:7401',
  ]).argument('<node>', NODE_FORMS, parseNode);
  onCluster(command, async ({ client, call }, node: string, flags: DataFlags) => {
    const state = await inspectCluster({ client, call });
    requireAccess(state);
    const nodeState = findNodeByName(node, state);
    if (nodeState === undefined) throw await unknownNode(node, client, call);
    const readiness = nodeState.status && (await fetchReadiness(client, nodeState, call.signal));
    const timeoutMs = Math.min(call.timeoutMs, SPARES_TIMEOUT_MS);
    const spares = await client.spares
      .list({ ...call, timeoutMs, consistency: 'stale' })
      .catch(() => undefined);
    const silent = spares?.silent.filter(({ id }) => id === nodeState.member?.id) ?? [];
    const waits = spares === undefined ? [] : spareNotes({ ...spares, silent });
    const troubles = new NodeConditions()
      .evaluate(state)
      .filter(
        ({ subject, name: kind }) =>
          subject === nodeState.name && kind !== 'node-cut-off' && kind !== 'majority-at-risk',
      )
      .map(({ text: message }) => message);
    const finding = explainReadiness(nodeState, readiness, nodeState.status === undefined ? [] : troubles);
    const next =
      (nodeState.status === undefined && localNodeAdvice(DEFAULT_DIRECTORY, nodeState.endpoint)) ||
      finding.next;
    const evidence = [...finding.evidence, ...waits.map((line) => ['silent', line] as const)];
    printFinding({ ...finding, next, evidence }, flags);
  });
}

/**
 * Creates the error for an unknown node. If the cluster has automatically replaced the node, the message says when and why.
 */
async function unknownNode(node: string, { alerts }: Client, call: CallOptions): Promise<CommandFailure> {
  const name = `n${nodeIdOf(node)}`;
  const events = await alerts.events({ ...call, limit: EVENTS_MAX }).catch(() => []);
  const replaced = events.findLast((event) => event.name === 'replaced' && event.subject === name);
  if (replaced !== undefined)
    return notFound(
      `${name} was replaced at ${formatTimestamp(replaced.wallMs)}: ${rewordStored(replaced.reason)}`,
    );
  return notFound(`no node is called ${node}; \`npx kvorum status\` lists them`);
}

interface Readiness {
  readonly ready: boolean;
  readonly reason?: string;
}

async function fetchReadiness(
  client: Client,
  { endpoint, status }: EvaluatedNode,
  signal: AbortSignal,
): Promise<Readiness | undefined> {
  try {
    return JSON.parse(
      await text(
        await client.requestNode(endpoint, { method: 'GET', path: '/ready', signal, member: status?.nodeId }),
      ),
    ) as Readiness;
  } catch (error) {
    if (error instanceof StoreError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** @param troubles - everything else that is wrong with the node, one sentence each */
export function explainReadiness(
  { endpoint, name, condition, status, error }: EvaluatedNode,
  readiness: Readiness | undefined,
  troubles: readonly string[] = [],
): Finding {
  const next = NEXT_STEPS[condition];
  if (status === undefined) {
    const evidence = [['reason', error?.message ?? '']] as const;
    return {
      answer: `The node at ${endpoint} ${PROBLEMS[condition] ?? 'does not respond'}.`,
      evidence,
      next,
    };
  }
  const { role, term, appliedIndex, lastIndex, alarms } = status;
  const evidence: Finding['evidence'] = [
    ['role', `${role} in term ${term}`],
    ['applied', `${appliedIndex} of ${lastIndex} entries of its log`],
    ...alarms.map(({ code, message }) => [code, message] as const),
  ];
  const also = troubles.map((text) => ` ${text}`).join('');
  if (readiness?.ready === true) return { answer: `${name} is ready.${also}`, evidence };
  // Ignore the reason that a partitioned node reports: it would misleadingly say that there is no leader.
  const reason = condition === 'cut-off' ? `it ${PROBLEMS[condition]}` : readiness?.reason;
  const isLed = role === 'follower' || role === 'leader';
  return {
    answer: `${name} is not ready: ${reason ?? 'it reports no reason'}.${also}`,
    evidence,
    next: next ?? (isLed ? 'Wait until it has caught up.' : 'See `npx kvorum why no-leader`.'),
  };
}
