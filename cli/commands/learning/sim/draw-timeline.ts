import type { Glyph, Sample } from '../../../../src/testing/simulation/reports/timeline.ts';
import type { RunResult } from '../../../../src/testing/simulation/run.ts';
import { dim, print } from '../../../output/output.ts';
import { withAsciiFallback } from '../../../output/signs.ts';

const SIGNS: Readonly<Record<Glyph, string>> = {
  leader: '█',
  candidate: '?',
  follower: '·',
  paused: '‖',
  down: 'x',
};
/** Node states by precedence. If a timeline column covers several samples, it shows the state that comes first here. */
const RANK: readonly Glyph[] = ['leader', 'candidate', 'down', 'paused', 'follower'];
const LEGEND = [
  '█ leader  ? candidate  · follower  ‖ paused  x down',
  '≠ links cut  ^ a new term  ▁▅█ completed calls',
];
const LABEL_WIDTH = 8;
const COLUMNS_MIN = 20;

/** Prints the timeline of a run, with one row per node. `width` is the terminal width in characters. */
export function drawTimeline({ timeline, nodes, simulatedMs }: RunResult, width: number): void {
  const samples = timeline?.samples ?? [];
  if (samples.length === 0) return;
  const columns = Math.max(COLUMNS_MIN, Math.min(samples.length, width - LABEL_WIDTH - 1));
  const buckets = Array.from({ length: columns }, (_, at) =>
    samples.slice(
      Math.floor((at * samples.length) / columns),
      Math.max(
        Math.floor(((at + 1) * samples.length) / columns),
        Math.floor((at * samples.length) / columns) + 1,
      ),
    ),
  );
  for (let node = 0; node < nodes; node++)
    row(`node ${node + 1}`, buckets, (bucket) => nodeSign(bucket, node));
  row('cut', buckets, (bucket) => (bucket.some(({ cuts }) => cuts > 0) ? '≠' : ' '));
  row('term', buckets, (bucket, before) => termSign(bucket, before));
  row('acks', buckets, acksSign);
  print(
    dim(
      `${' '.repeat(LABEL_WIDTH)}0 s${' '.repeat(Math.max(1, columns - 10))}${Math.round(simulatedMs / 1000)} s`,
    ),
  );
  for (const line of LEGEND) print(dim(withAsciiFallback(line)));
}

function row(
  label: string,
  buckets: readonly (readonly Sample[])[],
  sign: (bucket: readonly Sample[], before: readonly Sample[] | undefined) => string,
): void {
  const signs = buckets.map((bucket, at) => sign(bucket, buckets[at - 1])).join('');
  print(dim(label.padEnd(LABEL_WIDTH)) + withAsciiFallback(signs));
}

function nodeSign(bucket: readonly Sample[], node: number): string {
  const glyph = RANK.find((each) => bucket.some(({ nodes }) => nodes[node] === each));
  return glyph === undefined ? ' ' : SIGNS[glyph];
}

function termSign(bucket: readonly Sample[], before: readonly Sample[] | undefined): string {
  return (bucket.at(-1)?.term ?? 0) > (before?.at(-1)?.term ?? 0) ? '^' : ' ';
}

function acksSign(bucket: readonly Sample[]): string {
  const acknowledged = bucket.reduce((sum, each) => sum + each.acknowledged, 0) / Math.max(1, bucket.length);
  if (acknowledged === 0) return ' ';
  return '▁▂▃▄▅▆▇█'[Math.min(7, Math.floor(acknowledged))] ?? '█';
}
