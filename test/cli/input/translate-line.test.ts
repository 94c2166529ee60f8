import { expect, test } from 'vitest';
import { joinArguments, resolveCommand, splitArguments } from '../../../cli/input/argument-aliases.ts';
import { ADVICE, EQUIVALENTS } from '../../../cli/input/foreign-commands.ts';
import { translateCommand, translateFlags } from '../../../cli/input/translate-line.ts';
import { createProgram } from '../../../cli/program.ts';
import { PAGES, readPage } from '../../system/manual/pages.ts';

const program = await createProgram('');

function translated(line: string): string {
  const { flags, rest } = splitArguments(line.split(' '));
  return translateFlags(program, joinArguments(program, { flags, rest: translateCommand(rest) })).join(' ');
}

test.each([
  ['get a/ --prefix', 'get --prefix=a/'],
  ['get a/ --prefix --keys-only -w json', 'get --prefix=a/ --keys --json'],
  ['get --prefix --keys-only a/', 'get --prefix=a/ --keys'],
  ['get a --from-key --order DESCEND --consistency=s', 'get a --to= --reverse --stale'],
  [
    '--cacert ca.pem -w table endpoint status --cluster',
    'status --ca ca.pem --endpoint-check=status --cluster',
  ],
  ['watch a/ --prefix --rev=3 --prev-kv', 'watch --prefix=a/ --from-rev=3 --previous'],
  ['del a --from-key', 'del a --to-end'],
  ['kv get -recurse a/', 'get --prefix a/'],
  ['kv put -cas -modify-index=7 a b', 'put --if-rev=7 a b'],
  ['-h db -p 7401 SET a b EX 10 NX', 'set --endpoints db:7401 a b --ttl 10 --if-rev 0'],
  ['KEYS user:*', 'ls user:'],
  ['decrby a 5', 'add a --by -5'],
  ['decrby a -5', 'add a --by 5'],
  ['SET a -b NX', 'set a --if-rev 0 -- -b'],
  ['kv get -keys a/', 'ls --delimiter=/ a/'],
  ['watch a --rev 0', 'watch a'],
  ['watch a/ --prefix -- run --prefix', 'watch --prefix=a/ --etcd-variables -- run --prefix'],
  ['get a --prefix --limit 2 --keys-only', 'get --prefix=a --limit 2 --keys'],
])('"%s" means "%s"', (typed, meant) => {
  expect(translated(typed)).toBe(meant);
});

test.each([
  'delete --prefix',
  'delete --prefix --yes',
  'delete a --prefix b',
  'get --prefix -a',
  'put a -- -w',
  'set a @b',
  'del a b',
  'get --prefix a --limit 0',
  'set --ttl 5 a get',
  'run -- node -w json --user x',
  'token list --user ann',
  'shop user update ada --password --json',
])('"%s" is left alone', (line) => {
  expect(translated(line)).toBe(line);
});

test('a command without an equivalent gets advice with its own arguments', () => {
  const advice = expect.stringContaining('`npx kvorum put user/name ann`');
  expect(() => translated('HSET user name ann')).toThrow(
    expect.objectContaining({ code: 'BAD_USAGE', advice }),
  );
});

test("no pattern hides one of Kvorum's commands, and every equivalent is one", () => {
  const hiding = Object.keys({ ...EQUIVALENTS, ...ADVICE }).filter((pattern) => {
    const [firsts = '', seconds = ''] = pattern.split(' ');
    const lines = firsts.split('|').flatMap((first) => seconds.split('|').map((second) => [first, second]));
    return lines
      .map((line) => resolveCommand(program, line))
      .some(
        ({ command, length }) =>
          length === 2 || (length === 1 && (seconds === '' || command.commands.length === 0)),
      );
  });
  expect(hiding).toEqual([]);
  const unknown = Object.values(EQUIVALENTS).filter((line) => {
    const words = line.split(' ').filter((word) => /^[a-z]/.test(word));
    return resolveCommand(program, words).length < words.length;
  });
  expect(unknown).toEqual([]);
});

test.each(['kv put -cas a b', 'keys a?'])('"%s" is refused', (line) => {
  expect(() => translated(line)).toThrow(expect.objectContaining({ code: 'BAD_USAGE' }));
});

test('no advice and no page of the manual pipes get into put', () => {
  const texts = [...Object.values(ADVICE), ...PAGES.map((page) => readPage(page))];
  expect(texts.flatMap((text) => /kvorum get [^`\n]*\| *(?:npx )?kvorum put.*/.exec(text) ?? [])).toEqual([]);
});

test.each(['--scan --pattern', 'SCAN 0 MATCH', 'KEYS'])(
  '%s takes only a pattern that ends with a wildcard',
  (list) => {
    for (const key of ['user:1', 'user:', 'dir/'])
      expect(() => translated(`${list} ${key}`)).toThrow('a pattern for one key');
    expect(translated(`${list} user:*`)).toBe('ls user:');
  },
);
