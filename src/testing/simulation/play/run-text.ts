/** First line of every saved run that this build can replay exactly. */
export const RUN_HEAD = 'kvorum-run 1';

interface WrittenRun {
  readonly setup: { readonly seed: number; readonly nodes: number; readonly bug?: string };
  readonly actions: readonly { readonly atUs: number; readonly text: string }[];
  readonly endUs: number;
  readonly trace: string | undefined;
}

/** Serializes a run in the format that `readRun` parses. */
export function writeRun({ setup, actions, endUs, trace = '' }: WrittenRun): string {
  const { seed, nodes, bug } = setup;
  const head = [RUN_HEAD, `seed ${seed}`, `nodes ${nodes}`, ...(bug === undefined ? [] : [`bug ${bug}`])];
  const done = actions.map(({ atUs, text }) => `${secondsOf(atUs)} ${text}`);
  return `${[...head, ...done, `${secondsOf(endUs)} end ${trace}`.trim()].join('\n')}\n`;
}

function secondsOf(timeUs: number): string {
  return (timeUs / 1e6).toFixed(6);
}
