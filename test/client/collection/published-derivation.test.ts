import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineThings, open } from './fixture.ts';

const DERIVATION = { derive: () => ({ at: 1 }), derived: ['at'] };

test.each([z.object({ id: z.number() }), z3.object({ id: z3.number() })])(
  'the published shape says whether the newest definition derives fields',
  async (schema) => {
    const store = open();
    await store.collection(defineThings(schema, DERIVATION)).ready();
    expect((await store.collections.shapesOf('things')).derivesFields).toBe(true);
    await store.collection(defineThings(z.object({ id: z.number() }))).ready();
    expect((await store.collections.shapesOf('things')).derivesFields).toBe(false);
  },
);
