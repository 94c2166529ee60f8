import { expect, test } from 'vitest';
import { splitCommand } from '../../../cluster/site/plan-site.ts';

test.each([
  ['node server.js', ['node', 'server.js']],
  [' python3  -m app ', ['python3', '-m', 'app']],
  [`java -Dname="a b" 'c  d' e\\ f`, ['java', '-Dname=a b', 'c  d', 'e f']],
  [`echo "say \\"hi\\"" ''`, ['echo', 'say "hi"', '']],
  [`echo '$HOME' "a|b"`, ['echo', '$HOME', 'a|b']],
  ['', []],
])('%j is split into the arguments %j', (text, words) => {
  expect(splitCommand(text)).toEqual(words);
});

test.each([
  ['node a.js | tee log', '|'],
  ['echo $HOME', '$'],
  ['cd /srv && node a.js', '&'],
])('%j cannot run without a shell', (text, sign) => {
  expect(() => splitCommand(text)).toThrow(
    `has a \`${sign}\`, which only a shell understands: write ["sh","-c",`,
  );
});

test('an unterminated quotation mark is rejected', () => {
  expect(() => splitCommand('echo "a')).toThrow('has an unclosed quote');
});

test.each([
  [String.raw`node C:\srv\app.js`, String.raw`C:\srv\app.js`],
  [String.raw`node .\dist\_app.js`, String.raw`.\dist\_app.js`],
  [String.raw`node \\files\srv\app.js`, String.raw`\\files\srv\app.js`],
  [String.raw`node "\\files\my srv\app.js"`, String.raw`\\files\my srv\app.js`],
  [String.raw`node "C:\Program Files\app.js"`, String.raw`C:\Program Files\app.js`],
  [String.raw`node C:\\srv\\app.js`, String.raw`C:\srv\app.js`],
  [String.raw`node 'C:\srv\'`, 'C:\\srv\\'],
])('the Windows path in %s keeps its backslashes', (text, path) => {
  expect(splitCommand(text)).toEqual(['node', path]);
});

test.each([String.raw`app C:\srv\ --fast`, 'app C:\\srv\\', String.raw`app "C:\srv\" --fast`])(
  'the final backslash of the path in %s needs single quotes',
  (text) => expect(() => splitCommand(text)).toThrow('put the path in single quotes'),
);
