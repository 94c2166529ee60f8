import type { Spread } from '../measure/statistics.ts';
import { type BenchmarkResult, type Ceiling, GENERATOR } from './benchmark-result.ts';
import { formatNumber } from './format-number.ts';
import { noisyHostWarning } from './noisy-host-warning.ts';
import { aligned, thresholdRows } from './table.ts';

const GLOSSARY = `Each value is the median of the rounds. In brackets are the lowest and the highest round, and their
difference as a share of the median.

- \`clientCpu\`, \`serversCpu\`: CPU seconds per 1,000 operations, of the load generator and of all servers.
- \`leaderCpu\`: the same for the main thread of Kvorum's leader, which is the limit when each node has its own host.
- \`cpuMicros\`, \`leaderMicros\`: CPU time per operation in µs, of all servers and of the leader's main thread. \`totalMicros\` adds the client's to the servers'.
- \`othersCores\`: number of CPU cores that other processes kept busy, near 0 on an idle host.
- \`rssMib\`, \`peakRssMib\`: memory of the largest server, after a round and at its peak since it started.
- \`wakes\`, \`systemCalls\`, \`messages\`: per 1,000 operations, how often a server thread woke up, how often the
  servers read or wrote, and how many messages TCP sent on the whole host.
- \`writtenPerByte\`: bytes that the disk wrote for all servers, per byte put.
- \`taken\`: puts per second under closed-loop load. \`acknowledged2x\`, \`failed2x\` and \`p99Ms2x\` were
  measured at twice that rate. \`kept2x\` is the acknowledged rate as a share of the store's capacity.
- \`generator\`: Kvorum's client with a server that responds at once and stores nothing.`;

/** Formats the whole report: the threshold results, then every measurement of every benchmark. */
export function markdown(results: readonly BenchmarkResult[]): string {
  const [head = [], ...rows] = thresholdRows(results);
  const bars = markdownTable([head.map((title) => title.toLowerCase()), ...rows]);
  const warning = noisyHostWarning(results);
  return [...(warning === undefined ? [] : [warning]), bars, GLOSSARY, ...results.map(section)].join('\n\n');
}

function section({ name, asks, medians, spreads, rounds, ceiling }: BenchmarkResult): string {
  const subjects = Object.keys(medians);
  const measurementNames = [...new Set(Object.values(medians).flatMap((each) => Object.keys(each)))];
  const rows = measurementNames.map((metric) => [
    metric,
    ...subjects.map((subject) => cell(medians[subject]?.[metric], spreads[subject]?.[metric])),
  ]);
  const blocks = [
    `## ${name}`,
    `${asks}; rounds: ${rounds.length}`,
    markdownTable([['', ...subjects], ...rows]),
    ...(ceiling === undefined ? [] : [ceilingText(ceiling)]),
  ];
  return blocks.join('\n\n');
}

function cell(median: number | undefined, spread: Spread | undefined): string {
  if (median === undefined || spread === undefined) return '';
  if (spread.low === spread.high) return formatNumber(median);
  const { low, high, relative } = spread;
  return `${formatNumber(median)} (${formatNumber(low)}..${formatNumber(high)}, ${Math.round(relative * 100)} %)`;
}

/** Describes whether the load generator or the store is the bottleneck. */
function ceilingText({ perSecond, reached, clientBusy, bounds }: Ceiling): string {
  const shares = Object.entries(reached).map(([name, share]) => `${name} ${Math.round(share * 100)} %`);
  const conclusion = bounds
    ? 'The load generator limits this result of Kvorum: the store could handle more than one Node process sends.'
    : 'The load generator does not limit this result of Kvorum.';
  const busy = `Kvorum's client kept a CPU core busy for ${Math.round(clientBusy * 100)} % of the time.`;
  return `Ceiling of the ${GENERATOR}: ${formatNumber(perSecond)}/s; reached: ${shares.join(', ')}. ${busy} ${conclusion}`;
}

/** Formats rows, of which the first has the headings. */
export function markdownTable([head = [], ...rows]: readonly (readonly string[])[]): string {
  const [title = '', ...body] = aligned([head, ...rows], markdownLine).split('\n');
  return [title, title.replaceAll(/[^|]/g, '-'), ...body].join('\n');
}

function markdownLine(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}
