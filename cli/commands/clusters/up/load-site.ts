import { Command, InvalidArgumentError, type Option } from 'commander';
import type { Field, Program, Setting } from '../../../../cluster/site/resolve-fields.ts';
import {
  checkAllHosts,
  type LoadedSite,
  type LoadOptions,
  resolveSite,
} from '../../../../cluster/site/resolve-site.ts';
import { onOf, topFields } from '../../../../cluster/site/site-hosts.ts';
import { PROGRAM_KINDS, type ProgramKind } from '../../../../cluster/supervisor/program-kinds.ts';
import type { BackupSchedule } from '../../../../src/core/machine/features/backup/backup-requests.ts';
import { readYesNo } from '../../../../src/lib/text/read-yes-no.ts';
import { context } from '../../../context.ts';
import { CommandFailure } from '../../../output/failure.ts';
import type { RunFlags } from '../backup/run-options.ts';

type Add = (parent: Command) => void;

interface Source extends Pick<Program, 'argument'> {
  readonly load: () => Promise<Add>;
  /** Flags that are not allowed as configuration fields: they make no sense there, or `kvorum up` sets them itself. */
  readonly without?: readonly string[];
}

const SOURCES: Readonly<Record<ProgramKind, Source>> = {
  node: {
    load: async () => (await import('../node/node.ts')).addNodeCommand,
    without: ['rebuild', 'listen-file'],
  },
  gateway: { load: async () => (await import('../../apps/gateway/gateway.ts')).addGatewayCommand },
  shop: {
    argument: 'services',
    load: async () => (await import('../../apps/shop/shop.ts')).addShopCommand,
  },
  backups: {
    load: async () => (await import('../backup/backup.ts')).addBackupCommand,
    without: ['once', 'adopt'],
  },
  consul: { load: async () => (await import('../../apps/consul/consul.ts')).addConsulCommand },
  etcd: { load: async () => (await import('../../apps/etcd/etcd.ts')).addEtcdCommand },
  api: { load: async () => (await import('../../apps/api.ts')).addApiCommand },
  alerts: { load: async () => (await import('../../monitoring/alert/alert.ts')).addAlertCommand },
  dashboard: { load: async () => (await import('../../monitoring/dashboard.ts')).addDashboardCommand },
  service: {
    argument: 'command',
    load: async () => (await import('../../apps/run.ts')).addRunCommand,
    without: ['service'],
  },
};

const NEVER: readonly string[] = ['json', 'help', 'output'];

/** Reads a configuration file and determines what runs on a host. See `resolveSite`. */
export function loadSite(file: string, options: LoadOptions = {}): Promise<LoadedSite> {
  return resolveSite(file, { environment: context().env, loadProgram }, options);
}

/** Validates a configuration file for every host, and returns the hosts. See `checkAllHosts`. */
export function checkHosts(file: string): Promise<readonly string[]> {
  return checkAllHosts(file, { environment: context().env, loadProgram });
}

/** Returns the schedule of a site's backups, on whichever host they run; undefined if it has none. */
export async function findBackupSchedule({
  site,
  programs,
}: LoadedSite): Promise<BackupSchedule | undefined> {
  const [host] = onOf(topFields(site).get('backups')?.value) ?? [];
  const there = host === undefined ? programs : (await loadSite(site.path, { host })).programs;
  const settings = there.find(({ kind }) => kind === 'backups')?.settings;
  if (settings === undefined) return undefined;
  const { scheduleOf } = await import('../backup/run-options.ts');
  return scheduleOf(runFlagsOf((await loadProgram('backups')).options, settings));
}

/** Loads the CLI command that runs a kind of process. The command's flags define the valid fields of its section. */
export async function loadProgram(
  kind: ProgramKind,
): Promise<Program & { readonly options: readonly Option[] }> {
  const { load, argument, without = [] } = SOURCES[kind];
  const { words } = PROGRAM_KINDS[kind];
  let command = new Command('kvorum');
  (await load())(command);
  for (const word of words) command = command.commands.find((each) => each.name() === word) ?? command;
  const options = command.options.filter(({ long, hidden }) => {
    const name = long?.slice(2);
    return name !== undefined && !hidden && !NEVER.includes(name) && !without.includes(name);
  });
  const program = {
    kind,
    words,
    options,
    fields: options.map(toField),
    ...(argument !== undefined && { argument }),
  };
  return kind === 'backups'
    ? { ...program, findConflict: (given) => findBackupConfigError(options, given) }
    : program;
}

/** Returns the name of a flag as a field of the configuration file. */
export function fieldOf(option: Option): string {
  return (option.long ?? '').slice(2);
}

function toField(option: Option): Field {
  const field = fieldOf(option);
  return {
    field,
    usual: String(option.defaultValueDescription ?? option.defaultValue ?? ''),
    isBoolean: option.isBoolean(),
    isPath: field === 'dir' || /<(file|dir)>$/.test(option.flags),
    isRequired: option.mandatory,
    variable: option.envVar,
    parse: (text, before) => parse(option, text, before),
  };
}

function parse(option: Option, text: string, before: unknown): unknown {
  if (option.isBoolean()) {
    if (readYesNo(text) === undefined)
      throw new TypeError(`must be true or false, not ${JSON.stringify(text)}`);
    return undefined;
  }
  try {
    return option.parseArg?.(text, before);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new TypeError(`is invalid: ${JSON.stringify(text)}. ${error.message}`, { cause: error });
  }
}

/** Returns the reason why `kvorum backup run` would reject this combination of settings; undefined if it is valid. */
async function findBackupConfigError(
  options: readonly Option[],
  settings: readonly Setting[],
): Promise<string | undefined> {
  const { checkRunFlags } = await import('../backup/run-options.ts');
  try {
    checkRunFlags(runFlagsOf(options, settings));
    return undefined;
  } catch (error) {
    if (error instanceof CommandFailure) return error.message.replaceAll('--', '');
    throw error;
  }
}

function runFlagsOf(options: readonly Option[], settings: readonly Setting[]): RunFlags {
  const flags = options.map((option) => {
    const [text] = settings.find(({ field }) => field === fieldOf(option))?.texts ?? [];
    const value: unknown =
      text === undefined ? option.defaultValue : (option.parseArg?.(text, undefined) ?? text);
    return [option.attributeName(), value];
  });
  return Object.fromEntries(flags) as RunFlags;
}
