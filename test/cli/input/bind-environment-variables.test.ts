import { Command, InvalidArgumentError } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { bindEnvironmentVariables } from '../../../cli/input/bind-environment-variables.ts';

/** Returns the flags that a command gets from these arguments and environment variables. */
function flagsOf(args: readonly string[], variables: Readonly<Record<string, string>>): unknown {
  for (const [name, value] of Object.entries(variables)) {
    process.env[name] = value;
    onTestFinished(() => {
      delete process.env[name];
    });
  }
  let given: unknown;
  const command = new Command('serve')
    .exitOverride()
    .configureOutput({ writeErr: () => undefined })
    .option('--host <host>', '', '127.0.0.1')
    .option('--http-port <port>', '', parsePort, 80)
    .option('--quiet', '')
    .action((flags) => (given = flags));
  bindEnvironmentVariables(command, 'KVORUM_TRIED_').parse([...args], { from: 'user' });
  return given;
}

function parsePort(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('It must be a port.');
  return Number(text);
}

test('an environment variable can replace a flag', () => {
  expect(flagsOf([], {})).toEqual({ host: '127.0.0.1', httpPort: 80 });
  const variables = { KVORUM_TRIED_HOST: '0.0.0.0', KVORUM_TRIED_HTTP_PORT: '8080', KVORUM_TRIED_QUIET: '1' };
  expect(flagsOf([], variables)).toEqual({ host: '0.0.0.0', httpPort: 8080, quiet: true });
  expect(flagsOf(['--host', '::1'], variables)).toMatchObject({ host: '::1', httpPort: 8080 });
});

test('an environment variable with an invalid value is named in the error', () => {
  expect(() => flagsOf([], { KVORUM_TRIED_HTTP_PORT: 'http' })).toThrow(
    "option '--http-port <port>' value 'http' from env 'KVORUM_TRIED_HTTP_PORT' is invalid. It must be a port.",
  );
});

test('an environment variable can replace a required flag', () => {
  process.env['KVORUM_TRIED_SERVICE'] = 'search';
  onTestFinished(() => {
    delete process.env['KVORUM_TRIED_SERVICE'];
  });
  const command = new Command('run').exitOverride().requiredOption('--service <name>', '');
  expect(bindEnvironmentVariables(command, 'KVORUM_TRIED_').parse([], { from: 'user' }).opts()).toEqual({
    service: 'search',
  });
});
