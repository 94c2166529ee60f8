import { expect, test } from 'vitest';
import { checkRegistryHistory } from '../../../../src/testing/simulation/checkers/registry-history.ts';
import { type Applied, committed, query } from './committed.ts';

const at = (timeMs: number, kind: string, result: object, more: object = {}): Applied => ({
  machine: 'registry',
  body: { kind, service: 'web', id: 'a', ...more },
  result,
  timeMs,
});
const registered = at(
  0,
  'register',
  { kind: 'registered', replaced: false, registration: 1 },
  { ttlMs: 1000, deregisterAfterMs: 2000, tags: ['blue'] },
);
const lookup = { kind: 'lookup', service: 'web', tags: ['blue'], passingOnly: false };
const seen = (status: string) => ({
  kind: 'lookup',
  instances: [{ service: 'web', id: 'a', status }],
  more: false,
});

test('an instance may become critical and be removed at the right times', () => {
  const log = committed([
    registered,
    at(999, 'heartbeat', { kind: 'alive', recovered: false }),
    at(1999, 'heartbeat', { kind: 'alive', recovered: true }),
    { machine: 'clock', body: null, result: null, timeMs: 3000 },
    at(5000, 'deregister', { kind: 'unknown-instance' }),
  ]);
  checkRegistryHistory([query('registry', lookup, 1, seen('passing'))], log);
});

test('an instance that becomes critical too early or too late is detected', () => {
  const early = committed([registered, at(999, 'heartbeat', { kind: 'alive', recovered: true })]);
  expect(() => checkRegistryHistory([], early)).toThrow('gave alive true, not alive false');
  const late = committed([registered, at(1000, 'heartbeat', { kind: 'alive', recovered: false })]);
  expect(() => checkRegistryHistory([], late)).toThrow('gave alive false, not alive true');
});

test('a lookup that returns a wrong status is detected', () => {
  const calls = [query('registry', lookup, 1, seen('critical'))];
  expect(() => checkRegistryHistory(calls, committed([registered]))).toThrow('gave [web/a critical]');
  const other = [query('registry', { ...lookup, tags: ['red'] }, 1, seen('passing'))];
  expect(() => checkRegistryHistory(other, committed([registered]))).toThrow('instead of []');
});

/** Returns a registration with events of these kinds. */
const again = (registration: number, ...kinds: readonly string[]): Applied => ({
  ...registered,
  result: { kind: 'registered', replaced: registration > 1, registration },
  events: kinds.map((kind) => ({ revision: 1, machine: 'registry', kind, key: 'web/a', value: {} })),
});

test('an event for an unchanged registration is detected', () => {
  checkRegistryHistory([], committed([again(1, 'register'), again(2)]));
  const withEvent = committed([again(1, 'register'), again(2, 'register')]);
  expect(() => checkRegistryHistory([], withEvent)).toThrow('registers web/a as it was');
});
