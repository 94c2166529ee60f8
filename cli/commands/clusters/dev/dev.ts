import type { Command } from 'commander';
import { DEFAULT_DIRECTORY } from '../../../../src/client/default-endpoints.ts';
import { collect, parseListenPort } from '../../../input/parsers.ts';
import { addExamples } from '../../../output/help-page.ts';
import { API_PORT } from '../../apps/api.ts';
import { DASHBOARD_PORT } from '../../monitoring/dashboard.ts';
import { DEFAULT_PORT, parsePort } from '../cluster/start-options.ts';
import type { DevFlags } from './develop.ts';

const HELP = `connect() and kvorum commands in this project find the node without configuration. Ctrl-C stops everything, and so
does the exit of the command, whose status is returned. The data is kept. A cluster that is already running in the
directory is used, and left running.`;

/** Adds `kvorum dev`, which runs a single node, the dashboard and the user's application. */
export function addDevCommand(program: Command): void {
  const command = program
    .command('dev [command...]')
    .usage('[options] [-- command...]')
    .description('Run a single node, the dashboard and your application')
    .option(
      '--dir <path>',
      "directory of the data; the default is in the project's root, unless there is one here",
      DEFAULT_DIRECTORY,
    )
    .option('--port <port>', `port of the node (default: ${DEFAULT_PORT}, or a free one)`, parsePort)
    .option(
      '--dashboard-port <port>',
      `port of the dashboard (default: ${DASHBOARD_PORT}, or a free one)`,
      parseListenPort,
    )
    .option('--api [file]', 'also serve the HTTP API, with the definitions that this module exports')
    .option(
      '--api-port <port>',
      `port of the HTTP API (default: ${API_PORT}, or a free one)`,
      parseListenPort,
    )
    .option(
      '--machine <file>',
      'module that exports custom state machines; may be given more than once',
      collect,
    )
    .option('--json');
  addExamples(
    command,
    ['npx kvorum dev', 'npx kvorum dev -- node --watch server.js', 'npx kvorum dev -- npm test'],
    HELP,
  ).action(async (args: readonly string[], flags: DevFlags) => {
    const { develop, projectDirectory } = await import('./develop.ts');
    const isDefault = command.getOptionValueSource('dir') === 'default';
    await develop(args, isDefault ? { ...flags, dir: projectDirectory() } : flags);
  });
}
