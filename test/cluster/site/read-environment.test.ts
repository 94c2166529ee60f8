import { parseEnv } from 'node:util';
import { expect, test } from 'vitest';
import { readEnvironment } from '../../../cluster/site/read-environment.ts';

test("an ordinary env file yields the same variables as Node's parser", () => {
  const text = `# settings
A=1
  B = two words  # comment
export C="in quotes" # it's "fine"
D='single #1 \\n'
E="first\\nsecond"
F="-----BEGIN KEY-----
abc=
-----END KEY-----"
G=a=b==
H=
I=it's 5"
J=$HOME
K= # nothing yet
L="C:\\temp\\"
M=\`x\`
`;
  for (const ends of ['\n', '\r\n'])
    expect(readEnvironment(text.replaceAll('\n', ends))).toEqual({ variables: parseEnv(text), errors: [] });
});

test.each([
  [String.raw`A="{\"a\":\"C:\\\\x\"}"`, String.raw`{"a":"C:\\x"}`],
  ["A='it's fine'", "it's fine"],
  ['A="say "hi" to #1" # "why"', 'say "hi" to #1'],
  ['  # indented comment\nA=1', '1'],
  ['A="{\n  \\"a\\": 1\n}"\nB=2', '{\n  "a": 1\n}'],
  ['A=1\rB=2', '1'],
])('the value in %j is parsed in full', (text, value) => {
  const { variables, errors: faults } = readEnvironment(text);
  expect({ value: variables['A'], errors: faults }).toEqual({ value, errors: [] });
});

test.each([
  ['A=#Secret1', '`A` has a `#`, which starts a comment: put the value in quotes'],
  ['A=b#c', '`A` has a `#`, which starts a comment: put the value in quotes'],
  ["A='s3cret\nB=live\nC='Shop'", "`A` starts with the quote ', which is not closed"],
  ['A="s3cret\nB=live', '`A` starts with the quote ", which is not closed'],
  ['A="s3cret" more\nB="live"', '`A` starts with the quote ", which is not closed'],
  ['A=“s3cret”', '`A` has curly quotes: use straight ones'],
  [String.raw`A="C:\new"`, '`A` is a path in double quotes, where `\\n` means a newline: use single quotes'],
  ['secret', 'is not a variable; each line must be NAME=value'],
  ['set A=1', 'is not a variable; each line must be NAME=value'],
])('the ambiguous line %j is rejected without echoing its value', (text, problem) => {
  expect(readEnvironment(text).errors).toEqual([`line 1: ${problem}`]);
});
