import type { Command } from 'commander';
import { shellWord } from '../../../cluster/dir-flag.ts';
import type { Setting } from '../../../cluster/site/resolve-fields.ts';
import type { LoadedSite } from '../../../cluster/site/resolve-site.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import { reported } from '../../output/failure.ts';
import { note, print, printJson, printTable } from '../../output/output.ts';
import { addSiteFlags, type SiteFlags } from './up/site-flags.ts';

interface ConfigFlags extends SiteFlags {
  readonly json?: boolean;
  readonly allHosts?: boolean;
}

/** Adds `kvorum config`, the commands that check and explain a configuration file. */
export function addConfigCommand(program: Command): void {
  const config = program.command('config').description('Check and explain the configuration of `kvorum up`');
  const add = (name: string, summary: string, show: (site: LoadedSite, json: boolean) => void): void => {
    addSiteFlags(config.command(name).description(summary))
      .option('--json', 'print JSON')
      .action(
        reported(async ({ config: file, host, json = false, allHosts }: ConfigFlags) => {
          if (allHosts === true) return await checkAll(file, json);
          const { loadSite } = await import('./up/load-site.ts');
          const loaded = await loadSite(file, { host });
          show(loaded, json);
          if (name === 'check' && !json) await reportOutdatedHosts(loaded);
        }),
      );
  };
  add('check', 'List all errors with their line numbers', showCheck);
  config.commands[0]
    ?.option('--all-hosts', 'check the configuration of every host; certificate files may be missing')
    .addHelpText(
      'after',
      '\nFor one host, and without --json, it also queries the cluster for hosts that still run with an earlier file.',
    );
  add('print', 'Print the commands that would run', showCommands);
  add('explain', 'Print each setting, and where its value comes from', showSettings);
}

async function checkAll(file: string, json: boolean): Promise<void> {
  const { checkHosts } = await import('./up/load-site.ts');
  const hosts = await checkHosts(file);
  if (json) printJson({ file, hosts });
  else print(`${file} is right for ${hosts.join(', ') || 'any host'}`);
}

function showCheck({ site, host, programs }: LoadedSite, json: boolean): void {
  const names = programs.map(({ name }) => name);
  if (json) printJson({ file: site.path, host, programs: names });
  else print(`${site.path} is right; ${host ?? 'this machine'} runs ${names.join(', ')}`);
}

/** Reports hosts that still run with an earlier version of the file, if the cluster is reachable. */
async function reportOutdatedHosts(loaded: LoadedSite): Promise<void> {
  const { describeDriftedHost, connectToSite, findDriftedHosts } =
    await import('../../../cluster/site/known-hosts.ts');
  const client = connectToSite(loaded);
  if (client === undefined) return;
  for (const other of await findDriftedHosts(client, loaded.site)) note(describeDriftedHost(other));
  await client.close();
}

function showCommands({ programs }: LoadedSite, json: boolean): void {
  if (json)
    printJson(
      programs.map(({ name, words, environment }) => ({
        name,
        words,
        variables: Object.keys(withoutUndefined(environment)),
      })),
    );
  else for (const { words } of programs) print(`kvorum ${words.map(shellWord).join(' ')}`);
}

function showSettings({ site, programs }: LoadedSite, json: boolean): void {
  const rows = programs.flatMap(({ name, settings }) =>
    // The table omits defaults, because they would bury the explicitly configured values.
    settings
      .filter(({ origin }) => json || origin.kind !== 'default')
      .map((setting) => ({
        setting: `${name}.${setting.field}`,
        value: setting.texts.length === 0 ? setting.usual : setting.texts.join(', '),
        from: sourceOf(setting, site),
      })),
  );
  if (json) printJson(rows);
  else
    printTable(
      ['SETTING', 'VALUE', 'FROM'],
      rows.map(({ setting, value, from }) => [setting, value, from]),
    );
}

function sourceOf({ origin }: Setting, site: LoadedSite['site']): string {
  switch (origin.kind) {
    case 'file':
      return `line ${site.lineOf(origin.path)}`;
    case 'variable':
      return origin.name;
    case 'derived':
      return `field ${origin.from}`;
    case 'default':
      return 'default';
  }
}
