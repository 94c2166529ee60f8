import { existsSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { type Command, Option } from 'commander';
import { shellWord } from '../../../cluster/dir-flag.ts';
import type { Setting } from '../../../cluster/site/resolve-fields.ts';
import type { LoadedSite, LoadOptions } from '../../../cluster/site/resolve-site.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import { SettingsError } from '../../../src/lib/config/settings-error.ts';
import { note, print, printJson, printTable, printWarning } from '../../output/output.ts';
import { checkBackupFiles } from './backup/check-site-backups.ts';
import { addSiteFlags, type SiteFlags } from './up/site-flags.ts';

interface ConfigFlags extends SiteFlags {
  readonly json?: boolean;
  readonly allHosts?: boolean;
  readonly forStart?: boolean;
}

/** Adds `kvorum config`, the commands that check and explain a configuration file. */
export function addConfigCommand(program: Command): void {
  const config = program.command('config').description('Check and explain the configuration of `kvorum up`');
  const add = (name: string, summary: string, show: (site: LoadedSite, json: boolean) => void): void => {
    addSiteFlags(config.command(name).description(summary))
      .option('--json')
      .action(async ({ config: file, host, json = false, allHosts, forStart }: ConfigFlags) => {
        if (forStart === true) return await checkStart(file, host, json);
        if (allHosts === true) return await checkAll(file, json);
        const { loadSite } = await import('./up/load-site.ts');
        const loaded = await loadSite(file, { host });
        if (name === 'check') await checkBackupFiles(loaded, { isLocal: host === undefined });
        show(loaded, json);
        if (name === 'check' && !json) await reportOutdatedHosts(loaded);
      });
  };
  add('check', 'List all errors with their line numbers', showCheck);
  config.commands[0]
    ?.option('--all-hosts', 'check the configuration of every host; certificate files may be missing')
    .addOption(
      new Option(
        '--for-start',
        'check that this user can start here; on a host that is not listed yet, as each host',
      ).conflicts('allHosts'),
    )
    .addHelpText(
      'after',
      '\nFor one host, and without --json, it also queries the cluster for hosts that still run with an earlier file.',
    );
  add('print', 'Print the commands that would run', showCommands);
  add('explain', 'Print each setting, and where its value comes from', showSettings);
  addSiteFlags(
    config.command('files').description('Check and list the files to install with the configuration'),
  )
    .option('--json')
    .action(listFiles);
}

/** Lists the files in the configuration's directory that it names. On a host that it does not list yet, those of all hosts. */
async function listFiles({ config: file, host, json }: ConfigFlags): Promise<void> {
  const { namedFiles } = await import('../../../cluster/site/resolve-site.ts');
  const own = await loadIfListed(file, { host });
  if (own !== undefined) await checkBackupFiles(own, { isLocal: host === undefined });
  const sites = own === undefined ? (await loadAllHosts(file)).sites : [own];
  const paths = sites.flatMap((loaded) =>
    namedFiles(loaded)
      .map((path) => relative(loaded.site.directory, path))
      .filter(
        (path) =>
          !path.startsWith(`..${sep}`) && !isAbsolute(path) && existsSync(join(loaded.site.directory, path)),
      ),
  );
  const files = [...new Set(paths)];
  if (json === true) printJson({ files });
  else for (const path of files) print(path);
}

/** Returns undefined if no host is named, and this one has none of the listed addresses. */
async function loadIfListed(file: string, options: LoadOptions): Promise<LoadedSite | undefined> {
  const { loadSite } = await import('./up/load-site.ts');
  return loadSite(file, options).catch((error: unknown) => {
    if (options.host !== undefined || error instanceof SettingsError) throw error;
    return undefined;
  });
}

/** Loads all that `kvorum up` loads before it starts a process, but writes nothing. */
async function checkStart(file: string, host: string | undefined, json: boolean): Promise<void> {
  const { checkHosts, loadSite } = await import('./up/load-site.ts');
  const { readAuthority } = await import('../../../cluster/site/host-certificates.ts');
  const own = await loadIfListed(file, { host, isForStart: true });
  const hosts = own === undefined ? await checkHosts(file) : [own.host];
  if (own === undefined && !json)
    note(
      'this host has none of the listed addresses, so it needs the files of every host, unless --host names one',
    );
  for (const each of hosts) {
    const loaded = own ?? (await loadSite(file, { host: each, isForStart: true }));
    await checkBackupFiles(loaded, { isLocal: true });
    if (loaded.certificates !== undefined)
      await readAuthority(loaded.certificates.ca, loaded.certificates.caKey);
    if (own !== undefined || !json) showCheck(loaded, json);
    else judgePrograms(loaded.programs);
  }
  if (own === undefined && json) printJson({ file, hosts });
}

async function loadAllHosts(
  file: string,
): Promise<{ readonly hosts: readonly string[]; readonly sites: readonly LoadedSite[] }> {
  const { checkHosts, loadSite } = await import('./up/load-site.ts');
  const hosts = await checkHosts(file);
  const sites = await Promise.all(
    (hosts.length === 0 ? ['localhost'] : hosts).map((host) => loadSite(file, { host })),
  );
  for (const loaded of sites) await checkBackupFiles(loaded, { isLocal: false });
  return { hosts, sites };
}

async function checkAll(file: string, json: boolean): Promise<void> {
  const { hosts, sites } = await loadAllHosts(file);
  const result = judgePrograms(sites.flatMap(({ programs }) => programs));
  if (json) printJson({ file, hosts });
  else print(`${file} ${result} for ${hosts.join(', ') || 'any host'}`);
}

function showCheck({ site, host, programs }: LoadedSite, json: boolean): void {
  const result = judgePrograms(programs);
  const started = programs.filter(({ access }) => access?.refusal === undefined).map(({ name }) => name);
  if (json) printJson({ file: site.path, host, programs: started });
  else print(`${site.path} ${result}; ${host ?? 'this machine'} runs ${started.join(', ')}`);
}

/** Warns of the services that will not start. They are no error of the file, since `kvorum up` runs all other processes. */
function judgePrograms(programs: LoadedSite['programs']): 'is right' | 'is usable' {
  const lines = programs.flatMap(({ name, access }) =>
    access?.refusal === undefined ? [] : `${name} will not start: ${access.refusal}`,
  );
  for (const line of new Set(lines)) printWarning(line);
  return lines.length === 0 ? 'is right' : 'is usable';
}

/** Reports hosts that still run with an earlier version of the file, if the cluster is reachable. */
async function reportOutdatedHosts(loaded: LoadedSite): Promise<void> {
  const { describeDriftedHost, connectToSite, findDriftedHosts } =
    await import('../../../cluster/site/known-hosts.ts');
  if (loaded.host === undefined) return;
  const client = connectToSite(loaded);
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
