import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { splitLine } from '../../../../src/lib/text/split-line.ts';
import { setUp } from '../../../client/fixture.ts';
import { PROGRAM, run } from '../../run-cli.ts';

const complete = async (line: string, endpoints: readonly string[] = []): Promise<readonly string[]> =>
  (await run(['complete', '--', line], { endpoints })).stdout.split('\n').filter((word) => word !== '');

test('a quoted word is read back unchanged', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string()), (words) => {
      const { words: read, isQuoted } = splitLine(words.map(shellQuote).join(' '));
      expect(read).toEqual(words);
      expect(isQuoted).toBe(false);
    }),
  );
});

test('commands, flags and choices are completed', async () => {
  expect(await complete('kvorum le')).toEqual(['lease', 'leader']);
  expect(await complete('kvorum lease gr')).toEqual(['grant']);
  expect(await complete('kvorum put a b --keep')).toEqual(['--keep-ttl']);
  expect(await complete('kvorum get a --consistency l')).toEqual(['linearizable', 'lease']);
  expect(await complete('kvorum get a --consistency=l')).toEqual([
    '--consistency=linearizable',
    '--consistency=lease',
  ]);
  expect(await complete('kvorum get a --consistency=')).toHaveLength(3);
  expect(await complete('kvorum completion ')).toEqual(['bash', 'zsh', 'fish']);
});

test('keys, services, queues and nodes are completed, and bash never executes their names', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  for (const key of ['user/ada', 'user/$(touch x) y', "user/it's", 'user/a:b', 'other', 'user/\u0007'])
    await client.kv.put(key, '');
  await client.registry.register({ service: 'web', id: '1', address: '127.0.0.1', port: 80, ttlMs: 60_000 });
  expect(await complete('kvorum get user/', endpoints)).toEqual([
    'user/$(touch x) y',
    'user/a:b',
    'user/ada',
    "user/it's",
  ]);
  expect(await complete('kvorum get --prefix o', endpoints)).toEqual(['other']);
  expect(await complete('kvorum service list w', endpoints)).toEqual(['web']);
  await client.queue('mails').send('hello');
  expect(await complete('kvorum queue pause ', endpoints)).toEqual(['mails']);
  expect(await complete('kvorum member delete ', endpoints)).toEqual(['n1']);
  const script = [
    `kvorum() { "${process.execPath}" "${PROGRAM}" "$@"; }`,
    'eval "$(kvorum completion bash)"',
    "COMP_WORDBREAKS=$' \\t\\n\"\\'><=;|&(:' COMP_LINE='kvorum get user/' COMP_POINT=16 COMP_CWORD=2",
    'COMP_WORDS=(kvorum get user/)',
    '_kvorum 2>/dev/null',
    'eval "words=(${COMPREPLY[*]})"; printf "%s\\n" "${words[@]}"',
  ].join('\n');
  const env = { PATH: process.env['PATH'] ?? '', KVORUM_ENDPOINTS: endpoints.join(',') };
  const { stdout } = await promisify(execFile)('bash', ['-c', script], { env });
  expect(stdout.trimEnd().split('\n')).toEqual(['user/$(touch x) y', 'user/a:b', 'user/ada', "user/it's"]);
});

test('the shell runs commands one after another, and continues after an error', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const input = "put 'a b' \"1 2\"\n# a comment\n\nget nothing\nkvorum get 'a b'\nget 'open\n";
  const { status, stdout, stderr } = await run(['shell'], { endpoints, input });
  expect({ status, stdout }).toEqual({ status: 2, stdout: 'revision 2\n1 2' });
  expect(stderr).toContain('NOT_FOUND');
  expect(stderr).toContain('a closing quote is missing');
});
