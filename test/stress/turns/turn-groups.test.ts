import { expect, test } from 'vitest';
import { BUILT_IN_REQUESTS } from '../../../src/core/machine/root/built-in-requests.ts';
import { CONSTANT_REQUESTS, TURN_GROUPS } from './turn-groups.ts';

test('each built-in request is either driven by `stress -- turns` or listed as constant', () => {
  const declared = [...BUILT_IN_REQUESTS].flatMap(([machine, { commands, queries }]) => [
    ...Object.keys(commands).map((kind) => `${machine} command ${kind}`),
    ...Object.keys(queries).map((kind) => `${machine} query ${kind}`),
  ]);
  const driven = new Set(
    Object.values(TURN_GROUPS).flatMap((cases) => cases.flatMap(({ drives }) => drives)),
  );
  const constant = Object.entries(CONSTANT_REQUESTS).flatMap(([owner, kinds]) =>
    kinds.split(/\s+/).map((kind) => `${owner} ${kind}`),
  );
  expect([...driven, ...constant].toSorted()).toEqual(declared.toSorted());
});
