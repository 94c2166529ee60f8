import { until } from '../../support/until.ts';
import { FaultTestbed } from './fault-testbed.ts';

/** An injected fault. */
export interface InjectedFault {
  /** The alert that should fire and later resolve. Absent if the fault should raise none. */
  readonly alert?: string;
  /** Additional alerts that are acceptable. */
  readonly also?: RegExp;
  /** Arguments for `kvorum why`, and a pattern that its output must match. */
  readonly why?: readonly [words: readonly string[], answer: RegExp];
  repair(): Promise<unknown>;
}

/** Injects a fault. */
export type FaultInjector = (field: FaultTestbed) => Promise<InjectedFault>;

/** Injects each fault, and returns a line for each alert that was missing or wrong. */
export async function injectFaults(
  faults: Readonly<Record<string, FaultInjector>>,
): Promise<readonly string[]> {
  const field = await FaultTestbed.open();
  const wrong: string[] = [];
  for (const [name, strike] of Object.entries(faults)) {
    const problems = await injectAndCheck(field, strike).catch((error: unknown) => [
      (error as Error).message,
    ]);
    wrong.push(...problems.map((problem) => `${name}: ${problem}`));
  }
  return wrong;
}

async function injectAndCheck(field: FaultTestbed, strike: FaultInjector): Promise<readonly string[]> {
  const { hook, client } = field;
  const problems: string[] = [];
  hook.received.length = 0;
  const { alert, also, why, repair } = await strike(field);
  if (alert !== undefined) await hook.message(`begin ${alert}`);
  if (why !== undefined) {
    const [words, pattern] = why;
    const found = await field.why(...words);
    if (!pattern.test(found)) problems.push(`why ${words.join(' ')} says ${JSON.stringify(found)}`);
  }
  await repair();
  if (alert !== undefined) await hook.message(`end ${alert}`);
  await until('the end of all alerts', async () => {
    const list = await client.alerts.list().catch(() => undefined);
    // A pending alert of this fault would be attributed to the next fault.
    if (list?.pending.length !== 0) return false;
    return list.alerts.every(({ endWallMs, told }) => endWallMs !== undefined && told === 'end');
  });
  const notifications = hook.received
    .map(({ message: { state, name, subject } }) => `${state} ${name} ${subject}`.trimEnd())
    .filter((title) => also?.test(title) !== true);
  const expected = alert === undefined ? [] : [`begin ${alert}`, `end ${alert}`];
  if (notifications.join() !== expected.join())
    problems.push(`told ${notifications.join(', ') || 'nothing'}`);
  return problems;
}
