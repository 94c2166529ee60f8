import { expect, test } from 'vitest';
import { viewOf } from '../../../../src/testing/simulation/play/play-view.ts';
import { PlayedRun, replay } from '../../../../src/testing/simulation/play/played-run.ts';
import { readRun } from '../../../../src/testing/simulation/play/saved-run.ts';

const SECOND_US = 1_000_000;

/** Lets a cluster elect its first leader, and returns its id. */
function leaderOf(run: PlayedRun): number {
  for (let seconds = 0; run.stage.world.leader === undefined && seconds < 20; seconds++)
    run.goTo(run.nowUs + SECOND_US);
  return run.stage.world.leader?.id ?? 0;
}

function playALittle(run: PlayedRun): void {
  leaderOf(run);
  run.do('put 1 a 1');
  for (let at = 0; at < 5; at++) run.step();
  run.do('kill 2');
  pass(run, 1);
  run.do('start 2');
  run.do('trade 5');
  pass(run, 2);
}

function pass(run: PlayedRun, seconds: number): void {
  run.goTo(run.nowUs + seconds * SECOND_US);
}

test('one action splits the nodes into sides, and a key with a space is refused', () => {
  const run = new PlayedRun({ seed: 1, nodes: 5 });
  run.do('cut 1,2/3,4,5');
  const cuts = viewOf(run).cuts.filter(([from, to]) => from < to);
  expect(cuts.map((link) => link.join('')).toSorted()).toEqual(['13', '14', '15', '23', '24', '25']);
  expect(() => run.do('cut 1,2/2,3')).toThrow('named twice');
  expect(() => run.do('get 1 my key')).toThrow('too many words');
});

test('an isolated leader cannot write, and the other nodes can', () => {
  const run = new PlayedRun({ seed: 1, nodes: 5 });
  const old = leaderOf(run);
  run.do(`cut ${old}`);
  run.do(`put ${old} colour red`);
  pass(run, 10);
  const next = leaderOf(run);
  expect(next).not.toBe(old);
  run.do(`put ${next} size large`);
  pass(run, 2);
  const { calls, failure, nodes } = viewOf(run);
  expect(failure).toBeUndefined();
  expect(calls.map(({ answer }) => answer)).toEqual([undefined, expect.stringMatching(/^stored/)]);
  expect(nodes.filter(({ state }) => state === 'leader')).not.toHaveLength(0);
  run.do('heal');
  pass(run, 5);
  run.do(`get ${old} size`);
  pass(run, 2);
  expect(viewOf(run).calls.at(-1)?.answer).toBe('large');
  expect(run.checkGuarantees()).toBeUndefined();
});

test('a node that is down shows the log and the vote on its disk', () => {
  const run = new PlayedRun({ seed: 4, nodes: 3 });
  const leader = leaderOf(run);
  run.do('put leader colour red');
  pass(run, 2);
  run.do('kill leader');
  const node = viewOf(run).nodes.find(({ id }) => id === leader);
  expect(node).toMatchObject({ state: 'down', votedFor: leader, commitIndex: 0 });
  expect(node?.entries.map(({ text }) => text)).toContain('put colour red');
});

test('a run that was rewound, saved and replayed has the same trace', () => {
  const run = new PlayedRun({ seed: 2, nodes: 3 });
  playALittle(run);
  const { text, trace, nowUs } = run;
  for (const part of [0.9, 0.5, 0]) {
    run.goTo(nowUs * part);
    for (let at = 0; at < 5; at++) run.step();
  }
  run.goTo(nowUs);
  expect(run.trace).toBe(trace);
  const saved = readRun(text);
  expect(saved.trace).toBe(trace);
  expect(replay(saved).text).toBe(text);
});

test('simultaneous actions have the same effect when they are replayed', () => {
  const run = new PlayedRun({ seed: 4, nodes: 3 });
  for (const action of ['kill 2', 'start 2', 'start 2', 'pause 3', 'resume 3', 'put 1 a 1']) run.do(action);
  expect(replay(readRun(run.text)).trace).toBe(run.trace);
  pass(run, 5);
  for (const action of ['kill leader', 'power', 'put 1 a 2', 'start 2']) run.do(action);
  pass(run, 9);
  expect(replay(readRun(run.text)).trace).toBe(run.trace);
  expect(run.checkGuarantees()).toBeUndefined();
});

test('a restart exposes a node that forgets its vote', () => {
  const run = new PlayedRun({ seed: 1, nodes: 3, bug: 'ash' });
  leaderOf(run);
  run.do('kill 1');
  run.do('start 1');
  pass(run, 1);
  expect(viewOf(run).failure).toMatchObject({ property: 'never backwards', bug: /forgotten its vote/ });
});

test('a partition exposes a leader that serves reads without confirming its leadership', () => {
  const run = new PlayedRun({ seed: 1, nodes: 3, bug: 'birch' });
  const old = leaderOf(run);
  run.do(`put ${old} a 1`);
  pass(run, 1);
  run.do(`cut ${old}`);
  pass(run, 6);
  run.do(`put ${leaderOf(run)} a 2`);
  pass(run, 1);
  run.do(`get ${old} a`);
  pass(run, 1);
  expect(viewOf(run).calls.at(-1)?.answer).toBe('1');
  expect(viewOf(run).failure).toMatchObject({ property: 'linearizability', bug: /without checking/ });
});

test('a put without a majority exposes a node that forges acknowledgements', () => {
  const run = new PlayedRun({ seed: 1, nodes: 5, bug: 'cedar' });
  const leader = leaderOf(run);
  const others = [1, 2, 3, 4, 5].filter((id) => id !== leader);
  const left = others.find((id) => (id % 5) + 1 !== leader) ?? 0;
  for (const id of others) if (id !== left) run.do(`kill ${id}`);
  run.do(`put ${leader} a 1`);
  pass(run, 1);
  expect(viewOf(run).failure).toMatchObject({ bug: /on behalf of the next node/ });
});

test("an action on the leader is recorded with the leader's id", () => {
  const run = new PlayedRun({ seed: 1, nodes: 3 });
  expect(() => run.do('kill leader')).toThrow(/there is no leader/);
  const leader = leaderOf(run);
  for (const action of ['cut leader>1', 'put leader leader yes', 'heal', 'kill leader']) run.do(action);
  const texts = [`cut ${leader}>1`, `put ${leader} leader yes`, 'heal', `kill ${leader}`];
  expect(run.actions.map(({ text }) => text)).toEqual(texts);
});

test('a lock can be released, and only a minority may lose its disks', () => {
  const run = new PlayedRun({ seed: 1, nodes: 3 });
  leaderOf(run);
  expect(() => run.do('unlock 2 door')).toThrow(/no such lock/);
  run.do('lock 2 door');
  pass(run, 2);
  run.do('lock 3 door');
  run.do('wipe 2');
  expect(() => run.do('wipe 3')).toThrow(/majority/);
  pass(run, 5);
  run.do('unlock 2 door');
  pass(run, 3);
  const results = viewOf(run).calls.map(({ answer }) => answer);
  expect(results).toEqual([expect.stringMatching(/^held/), expect.stringMatching(/^held/), 'released']);
  expect(run.checkGuarantees()).toBeUndefined();
});

test.each([
  ['', /line 1 .*must start with/],
  ['kvorum-run 2\nseed 1', /another release/],
  ['kvorum-run 1\nseed 1\nnodes 3\n1.0 put 1 a 1', /truncated/],
  ['kvorum-run 1\nseed 1\nnodes 3\n1.0 end e324d', /line 4.*truncated/],
  ['kvorum-run 1\nseed 1\nnodes 3\n2.0 heal\n1.0 heal', /line 5.*earlier/],
  ['kvorum-run 1\nseed 1\nnodes 3\n90000 end', /line 4.*24 hours/],
  ['kvorum-run 1\nseed 1\n1.0 end', /nodes/],
  ['kvorum-run 1\nseed 1\nnodes 3\nweather fine\n1.0 end', /"weather" is unknown/],
  ['kvorum-run 1\nseed 1\nnodes 3\nbug oak\n1.0 end', /no bug oak/],
])('the text %j is rejected with the reason', (text, reason) => {
  expect(() => readRun(text)).toThrow(reason);
});

test.each([
  ['dance', /no command "dance"/],
  ['kill 9', /from 1 to 3/],
  ['kill', /integer/],
  ['disk 1 red', /a disk is/],
  ['faults rain', /no fault "rain"/],
])('the action %j is rejected and has no effect', (text, reason) => {
  const run = new PlayedRun({ seed: 1, nodes: 3 });
  expect(() => run.do(text)).toThrow(reason);
  expect(run.actions).toEqual([]);
});
