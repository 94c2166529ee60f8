import type { Command } from 'commander';
import { evaluateCluster, noResponseError } from '../../../src/client/cluster/evaluate-cluster.ts';
import { readFromNodes } from '../../../src/client/cluster/read-from-nodes.ts';
import type { StageReport } from '../../../src/node/metrics/stage-histograms.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { note, printJson, printTable } from '../../output/output.ts';
import { signs } from '../../output/signs.ts';

interface NodeStages {
  readonly nodeId: number;
  readonly endpoint: string;
  readonly role: string;
  readonly stages: readonly Omit<StageReport, 'buckets'>[];
}

const HEADINGS = [
  'NODE',
  'ROLE',
  'STAGE',
  'COUNT',
  ...['P50', 'P99', 'MAX'].map((name) => `${name} ${signs().us}`),
];

/** Adds `kvorum stages`, which shows how long each stage of a put takes on every node. */
export function addStagesCommand(parent: Command): void {
  const command = dataCommand(parent, 'stages', 'Show the latency of each stage of a put on every node', [
    'npx kvorum stages',
    'npx kvorum stages --json',
    'npx kvorum stages --endpoints 127.0.0.1:7401',
  ]);
  onCluster(command, async ({ client, call }, flags: DataFlags) => {
    const nodes: NodeStages[] = [];
    const reports = await client.statusAll(call);
    for (const node of await readFromNodes<readonly StageReport[]>(client, reports, '/stages', call)) {
      if ('problem' in node) note(`${node.endpoint}: ${node.problem}`);
      else {
        const { nodeId, endpoint, role, body } = node;
        nodes.push({ nodeId, endpoint, role, stages: body.map(({ buckets: _, ...stage }) => stage) });
      }
    }
    if (flags.json === true) printJson({ nodes });
    else printTable(HEADINGS, nodes.flatMap(toRows));
    if (nodes.length === 0) throw noResponseError(evaluateCluster({ reports }));
  });
}

/** Returns one table row for each stage of a put that the node has executed since it started. */
function toRows({ nodeId, role, stages }: NodeStages): readonly (readonly string[])[] {
  return stages
    .filter(({ count }) => count > 0)
    .map(({ stage, count, p50Us, p99Us, maxUs }) => [
      `n${nodeId}`,
      role,
      stage,
      String(count),
      ...[p50Us, p99Us, maxUs].map((us) => Math.round(us).toLocaleString('en')),
    ]);
}
