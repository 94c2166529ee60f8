import { expect } from 'vitest';
import type { LocalCluster } from '../../../cluster/local-cluster.ts';
import type { DashboardUpdate } from '../../../src/apps/dashboard/dashboard-update.ts';
import type { WebhookReceiver } from '../../apps/alerts/webhook-receiver.ts';
import { type Ended, run } from '../../cli/run-cli.ts';
import { probe } from '../../support/probe.ts';

/** What every command and view must report about a state of the cluster. */
export interface Expected {
  /** Names of the nodes that `status` cannot reach, in order; `-` if no node can name one. */
  readonly unreachable?: readonly string[];
  /** Members that the leader does not hear from. */
  readonly inactive?: readonly number[];
  /** Nodes whose `/ready` does not respond with 200. */
  readonly unready?: readonly number[];
  /** A node that is ready only until it misses the leader's heartbeats once, which a busy host can cause at any time. */
  readonly readyUntilTimeout?: number;
  /** Nodes whose `/health` does not respond with 200. */
  readonly dead?: readonly number[];
  /** The open alert about nodes or the leader. All of them are critical. */
  readonly alert?: string;
  /** Part of the sentence with which `top` and the dashboard begin. `LEADER` is the current leader's name. */
  readonly summary: string;
  readonly health: 'fine' | 'warning' | 'sick';
}

export interface ViewSources {
  readonly endpoints: readonly string[];
  /** Addresses of the nodes' HTTP routes, in the order of their ids. They bypass the proxies, like a local probe. */
  readonly listens: readonly string[];
  readonly dashboardUrl: string;
  readonly hook: WebhookReceiver;
  readonly cluster: LocalCluster;
}

const POLL = { timeout: 120_000, interval: 50 };
const NODE_ALERTS = /^(?:no-leader|majority-at-risk|node-down|node-cut-off)/;

/** Waits until the commands, the dashboard, the alerts and the health routes all report what is expected. */
export async function expectViews(sources: ViewSources, state: string, expected: Expected): Promise<void> {
  const { unreachable = [], inactive = [], unready = [], dead = [], alert, summary, health } = expected;
  const isDown = unreachable.length === sources.endpoints.length;
  const hasLeader = alert !== 'no-leader';
  const traces: string[] = [];
  /** The timeout grows with each attempt, so that a hanging node costs little time and a slow host still passes. */
  const view = (
    name: string,
    read: (timeoutMs: number) => Promise<unknown>,
    wanted: object,
  ): Promise<void> => {
    let attempts = 0;
    return expect
      .poll(() => read(1_000 * ++attempts), { ...POLL, message: `${state}: ${name}` })
      .toMatchObject(wanted);
  };
  const command = (line: string, read: (ended: Ended) => object, wanted: object): Promise<void> =>
    view(
      line,
      async (timeoutMs) => {
        const ended = await run([...line.split(' '), '--timeout', `${timeoutMs}ms`], sources);
        if (/^\s+at /m.test(ended.stderr)) traces.push(ended.stderr);
        const stdout = await withLeader(sources, ended.stdout);
        return { ...ended, stdout, ...read({ ...ended, stdout }) };
      },
      wanted,
    );
  const readUnready = async (timeoutMs: number): Promise<readonly number[]> =>
    (await failing(sources.listens, '/ready', timeoutMs)).filter((id) => id !== expected.readyUntilTimeout);

  await expectAlert(sources, state, alert);
  const stored = hasLeader ? alert : undefined;
  const failed = { status: 3 };
  const summarized = { summary: expect.stringContaining(summary), health };
  await Promise.all([
    command('status', readStatus, {
      status: hasLeader ? 0 : 3,
      unreachable,
      isAtRisk: stored !== undefined,
      ...(hasLeader && { alerts: stored === undefined ? [] : [stored] }),
    }),
    command('top --once --json', ({ stdout }) => JSON.parse(stdout || '{}'), isDown ? failed : summarized),
    command('why no-leader', () => ({}), {
      stdout: expect.stringMatching(hasLeader ? 'is a leader: LEADER' : /has no leader|none of the 3 nodes/i),
    }),
    command('member list --json', readMembers, isDown ? failed : { status: 0, inactive }),
    view('dashboard', () => readDashboard(sources), summarized),
    view('/ready', readUnready, unready),
    view('/health', (timeoutMs) => failing(sources.listens, '/health', timeoutMs), dead),
  ]);
  expect(traces).toEqual([]);
}

/** Waits until the webhook has been notified of this alert, and every other alert about nodes has resolved. */
export async function expectAlert({ hook }: ViewSources, state: string, alert?: string): Promise<void> {
  const open = (): readonly string[] => {
    const last = new Map(
      hook.received.map(({ message }) => [message.id.replace(/(?:begin|end)$/, ''), message]),
    );
    return [...last.values()]
      .filter((message) => message.state === 'begin' && NODE_ALERTS.test(message.name))
      // Without a leader, an alert that fired while the nodes failed one after the other cannot resolve.
      .filter(({ name }) => alert !== 'no-leader' || name === alert)
      .map(({ name, subject, severity }) => `${severity} ${name} ${subject}`.trimEnd());
  };
  await expect
    .poll(open, { ...POLL, message: `${state}: alerts` })
    .toEqual(alert === undefined ? [] : [`critical ${alert}`]);
}

/** Replaces the name of the actual leader with `LEADER`, because a busy host may cause an election at any time. */
async function withLeader({ cluster }: ViewSources, text: string): Promise<string> {
  const name = `n${await cluster.leader()}`;
  return text
    .replace(`${name} is the leader`, 'LEADER is the leader')
    .replace(`leader: ${name}`, 'leader: LEADER');
}

function readStatus({ stdout, stderr }: Ended): object {
  return {
    unreachable: Array.from(
      stdout.matchAll(/^(\S+) +\S+ +unreachable/gm),
      ([, name = '']) => name,
    ).toSorted(),
    alerts: Array.from(stderr.matchAll(/^critical alert (.*?):/gm), ([, title]) => title),
    isAtRisk: stderr.includes('quorum at risk'),
  };
}

function readMembers({ stdout }: Ended): object {
  const { members = [] } = JSON.parse(stdout || '{}') as {
    readonly members?: readonly {
      readonly id: number;
      readonly progress?: { readonly recentlyActive: boolean };
    }[];
  };
  return {
    inactive: members.filter(({ progress }) => progress?.recentlyActive === false).map(({ id }) => id),
  };
}

/** Returns the first summary that a newly opened page receives. */
async function readDashboard(sources: ViewSources): Promise<object> {
  const { body } = await fetch(new URL('/events', sources.dashboardUrl));
  let text = '';
  for await (const part of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += part;
    for (const [, data = ''] of text.matchAll(/^data: ?(.*)\n/gm)) {
      const { summary } = JSON.parse(data) as DashboardUpdate;
      if (summary !== undefined)
        return { summary: await withLeader(sources, summary.text), health: summary.health };
    }
  }
  return { text };
}

/** Returns the ids of the nodes that do not respond to this path with 200. */
async function failing(
  listens: readonly string[],
  path: string,
  timeoutMs: number,
): Promise<readonly number[]> {
  const results = await Promise.all(
    listens.map(async (listen, at) => {
      const response = await probe(`http://${listen}${path}`, {
        signal: AbortSignal.timeout(timeoutMs),
      }).catch(() => undefined);
      await response?.body?.cancel();
      return response?.ok === true ? [] : [at + 1];
    }),
  );
  return results.flat();
}
