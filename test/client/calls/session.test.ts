import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Reply } from '../../../src/client/calls/call.ts';
import { SessionSupervisor } from '../../../src/client/calls/session-supervisor.ts';
import { Session } from '../../../src/client/calls/session.ts';
import type { SessionsCommand } from '../../../src/core/machine/store/sessions/sessions.ts';
import { Queue } from '../../../src/lib/base/queue.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';

test('a session acknowledges a command only once all earlier commands are also settled', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 8 }),
      fc.array(fc.nat(20), { maxLength: 200 }),
      (capacity, steps) => {
        const session = new Session(7, capacity);
        const open: number[] = [];
        let given = 0;
        for (const step of steps) {
          if (step % 2 === 0 && session.hasCapacity) {
            const sequence = session.take();
            expect(sequence).toBe(++given);
            open.push(sequence);
          } else if (open.length > 0) {
            const [sequence = 0] = open.splice(step % open.length, 1);
            session.settle(sequence);
          }
          const lowest = open.length === 0 ? given + 1 : Math.min(...open);
          expect(session.stamp(given + 1).ackedBelow).toBe(lowest);
          expect(given + 1 - lowest).toBeLessThanOrEqual(capacity);
          expect(session.hasCapacity).toBe(given + 1 - lowest < capacity);
        }
      },
    ),
  );
});

test('a queue returns its items in order', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('push' as const), count: fc.integer({ min: 1, max: 2_000 }) }),
    fc.record({ kind: fc.constant('shift' as const), count: fc.integer({ min: 1, max: 2_000 }) }),
    fc.record({ kind: fc.constant('front' as const), count: fc.integer({ min: 0, max: 5 }) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const queue = new Queue<number>();
      let model: number[] = [];
      let next = 0;
      for (const { kind, count } of steps) {
        const fresh = Array.from({ length: count }, () => next++);
        if (kind === 'push') {
          for (const item of fresh) queue.push(item);
          model.push(...fresh);
        } else if (kind === 'front') {
          queue.pushFront(fresh);
          model = [...fresh, ...model];
        } else {
          for (let at = 0; at < count; at++) expect(queue.shift()).toBe(model.shift());
        }
        expect(queue.length).toBe(model.length);
        expect(queue.peek()).toBe(model[0]);
        for (const at of [1, -1]) expect(queue.at(at)).toBe(model.at(at));
      }
      expect(queue.drain()).toEqual(model);
    }),
    { numRuns: 30 },
  );
});

test('a session is kept alive while a command is pending, and replaced after it expires', async () => {
  const sent: string[] = [];
  const submit = (_machine: string, body: unknown): Promise<Reply> => {
    const { kind } = body as SessionsCommand;
    sent.push(kind);
    return Promise.resolve({ result: { id: sent.length }, revision: 0, index: 0 });
  };
  const sessions = new Set<Session | undefined>();
  const onOpened = (): void => {
    const session = supervisor.current();
    // Starts a command immediately, since an idle session expires soon.
    if (sessions.size === 0) session?.take();
    sessions.add(session);
  };
  const supervisor = new SessionSupervisor({ submit, onOpened, onFailed: () => undefined }, 8, 60);
  supervisor.current();
  await until('it is kept alive', () => sent.length > 3 || undefined);
  expect(new Set(sent.slice(1))).toEqual(new Set(['keep-alive']));
  const [first] = sessions;
  first?.settle(1);
  await until('another session', () => {
    supervisor.current();
    return sessions.size > 1 || undefined;
  });
  await supervisor.close(0);
});

test.each([
  { sleptMs: 299_000, isPending: false, session: 1 },
  { sleptMs: 300_000, isPending: false, session: 2 },
  { sleptMs: 300_000, isPending: true, session: 1 },
  { sleptMs: 600_000, isPending: true, session: 2 },
  { sleptMs: 600_000, isPending: true, isResent: true, session: 2 },
])(
  'after a freeze, a new command gets its session before any timer has run: %j',
  async ({ sleptMs, isPending, isResent = false, session }) => {
    using clock = StoppedClock.ofClients();
    let id = 0;
    const submit = (): Promise<Reply> => Promise.resolve({ result: { id: ++id }, revision: 0, index: 0 });
    const supervisor = new SessionSupervisor(
      { submit, onOpened: () => undefined, onFailed: () => undefined },
      8,
      600_000,
    );
    const first = await until('a session', () => supervisor.current());
    if (isPending) first.take();
    clock.advance(sleptMs);
    if (isResent) supervisor.touch({ isResent });
    expect((await until('a session', () => supervisor.current())).id).toBe(session);
    await supervisor.close(0);
  },
);
