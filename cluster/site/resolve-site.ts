import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import { errorMessage, StoreError } from '../../src/lib/base/errors.ts';
import { type FieldPath, SettingsError, type SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { systemCode } from '../../src/lib/files/disk-error.ts';
import { poll } from '../../src/lib/process/retry.ts';
import { hostOf, type LocalHostInfo, localHostInfo } from '../../src/operations/node/hosts.ts';
import type { HostCertificates } from './host-certificates.ts';
import { findLocalPlacement, namedPlacement, type LocalPlacement } from './local-placement.ts';
import { planSite, type SiteSources } from './plan-site.ts';
import type { Origin, Setting } from './resolve-fields.ts';
import { PASSWORD_FIELD, type SiteAuthentication } from './site-authentication.ts';
import { readSiteFile, siteError, type SiteFile } from './site-file.ts';
import { dataDirectoryOf, hostsOf, topFields } from './site-hosts.ts';
import { isWorldReadable, worldReadableWarning } from './site-variables.ts';
import type { PlannedProgram } from './supervised-program.ts';

const RETRY_MS = 1_000;
/** Matches the names of configuration fields whose value is the path of a secret file. */
const SECRET_FILE_FIELD = /(^|-)(key|token-file)$/;
const CREDENTIAL_FIELD = /(^|-)(ca|cert|key|token-file)$/;

/** The processes that a configuration file defines for one host. */
export interface LoadedSite {
  readonly site: SiteFile;
  /** This host's name or address in the configuration file; undefined if the file lists no hosts. */
  readonly host: string | undefined;
  /** First node on this host, as `host:port`; undefined if none runs here. */
  readonly node: string | undefined;
  /** All nodes on this host as `host:port`, or its name if it has none. Empty if the file lists no hosts. */
  readonly entries: readonly string[];
  readonly programs: readonly PlannedProgram[];
  /** Certificates that this host issues for its processes. */
  readonly certificates: HostCertificates | undefined;
  /** Undefined if the configuration file does not ask for authentication. */
  readonly authentication: SiteAuthentication | undefined;
}

export interface LoadOptions {
  /** The host whose processes to load; by default this host. */
  readonly host?: string | undefined;
  /**
   * If set, loading waits until this host matches one of the listed hosts, since DNS names and addresses may appear
   * late. The callback receives the reason for the wait.
   */
  readonly onWait?: (reason: string) => void;
  /** Checks all files and the data directory as for a start by this user on this host, even if `host` is set. */
  readonly isForStart?: boolean;
}

/**
 * Reads a configuration file and determines what runs on a host.
 *
 * @throws SettingsError with all errors; StoreError CONFIG_INVALID if the file does not list `host` (by default this host)
 */
export async function resolveSite(
  file: string,
  sources: SiteSources,
  { host, onWait, isForStart = false }: LoadOptions,
): Promise<LoadedSite> {
  const { site, placement } = await findLocalHost(file, host, onWait);
  const { programs, certificates, authentication, issues } = await planSite(site, placement, sources);
  const files = programs
    .flatMap(({ settings }) => settings)
    .flatMap((setting) => fileErrors(host === undefined || isForStart ? setting : sharedPart(setting, site)));
  // Check write access only for a start; `kvorum up` sets `onWait`. Other users may read the configuration without it.
  const needsWrite = onWait !== undefined || (isForStart && !isInStateDirectory(site, sources));
  const directoryIssues = needsWrite ? dataDirectoryErrors(site) : [];
  const all = withoutRepetitions(
    [...issues, ...files, ...directoryIssues].map((issue) => asWritten(issue, site)),
  );
  if (all.length > 0) throw siteError(site, all);
  const entries = placement?.nodes.length === 0 ? [placement.host] : (placement?.nodes ?? []);
  return {
    site,
    host: placement?.host,
    node: placement?.nodes.at(0),
    entries,
    programs,
    certificates,
    authentication,
  };
}

/**
 * Validates a configuration file for every host. Credentials, and files outside its directory, may be missing on this host.
 *
 * @returns all hosts
 * @throws SettingsError with the errors of all hosts
 */
export async function checkAllHosts(file: string, sources: SiteSources): Promise<readonly string[]> {
  const site = await readSiteFile(file);
  const { nodes, others } = hostsOf(site);
  const hosts = [...new Set([...nodes.map(hostOf), ...others])];
  const issues: SettingsIssue[] = [];
  for (const host of hosts.length === 0 ? ['localhost'] : hosts) {
    try {
      await resolveSite(file, sources, { host });
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      issues.push(...error.faults);
    }
  }
  if (issues.length > 0) throw siteError(site, withoutRepetitions(issues));
  return hosts;
}

/** Returns the absolute paths of the files that a host's configuration names, and that must exist before it starts. */
export function namedFiles({ site, programs }: LoadedSite): readonly string[] {
  const fields = topFields(site);
  const top = ['ca', 'ca-key', PASSWORD_FIELD, 'environment-file']
    .map((name) => fields.get(name)?.value)
    .filter((value) => typeof value === 'string');
  const settings = programs
    .flatMap((program) => program.settings)
    .filter(({ field, isPath, origin }) => isPath && fieldPathOf(field, origin) !== undefined);
  return [
    ...new Set([
      ...top.map((name) => resolve(site.directory, name)),
      ...settings.flatMap(({ texts }) => texts),
    ]),
  ];
}

/** Spells an error's top-level field as the file does, such as `clusterId`, so that its line is found. */
function asWritten(issue: SettingsIssue, site: SiteFile): SettingsIssue {
  const [first, ...rest] = issue.path;
  const written = topFields(site).get(String(first))?.name;
  return written === undefined ? issue : { ...issue, path: [written, ...rest] };
}

function withoutRepetitions(issues: readonly SettingsIssue[]): readonly SettingsIssue[] {
  return [...new Map(issues.map((issue) => [JSON.stringify(issue), issue])).values()];
}

/**
 * Finds this host in the configuration file. While waiting, it re-reads the file, since an operator may be correcting it.
 */
async function findLocalHost(
  file: string,
  host: string | undefined,
  onWait: LoadOptions['onWait'],
): Promise<{ readonly site: SiteFile; readonly placement: LocalPlacement | undefined }> {
  let reported = '';
  return poll({ delayMs: RETRY_MS }, async () => {
    const site = await readSiteFile(file);
    const { nodes, others } = hostsOf(site);
    if (host !== undefined) return { site, placement: namedPlacement(host, nodes, others) };
    if (nodes.length === 0) return { site, placement: undefined };
    const machine = localHostInfo();
    const placement = await findLocalPlacement(nodes, others, machine);
    if (placement !== undefined) return { site, placement };
    const reason = describeNoLocalHost([...nodes, ...others], machine);
    if (onWait === undefined)
      throw new StoreError('CONFIG_INVALID', reason, {
        advice: 'Name one of them, as in `--host 10.0.0.1`.',
      });
    if (reason !== reported) onWait(reason);
    reported = reason;
    return undefined;
  });
}

function describeNoLocalHost(hosts: readonly string[], { name, addresses }: LocalHostInfo): string {
  return `none of ${hosts.join(', ')} is this host, which is ${[name, ...addresses].join(', ')}`;
}

/** Keeps the files that every host gets with the configuration's directory. Credentials may differ from host to host. */
function sharedPart(setting: Setting, { directory }: SiteFile): Setting {
  const isShared = (path: string): boolean =>
    path.startsWith(directory + sep) && !CREDENTIAL_FIELD.test(setting.field);
  return { ...setting, texts: setting.texts.filter(isShared) };
}

/** Checks that the file in a setting is readable and, if secret, not world-readable. Skips files that processes create. */
function fileErrors({ field, texts, isPath, origin }: Setting): readonly SettingsIssue[] {
  const fieldPath = fieldPathOf(field, origin);
  if (!isPath || fieldPath === undefined) return [];
  return texts.flatMap((path) => {
    try {
      accessSync(path, constants.R_OK);
      return SECRET_FILE_FIELD.test(field) && isWorldReadable(path)
        ? [{ path: fieldPath, detail: worldReadableWarning(path) }]
        : [];
    } catch (error) {
      return [{ path: fieldPath, detail: `cannot be read: ${errorMessage(error)}`, code: systemCode(error) }];
    }
  });
}

/** Whether the data directory is within the one that systemd creates for the unit's user at each start. */
function isInStateDirectory(site: SiteFile, { environment }: SiteSources): boolean {
  const state = environment['STATE_DIRECTORY'];
  return state !== undefined && (dataDirectoryOf(site) + sep).startsWith(state + sep);
}

/** Checks that this user can write to the data directory, or create it. */
function dataDirectoryErrors(site: SiteFile): readonly SettingsIssue[] {
  const directory = dataDirectoryOf(site);
  let existing = directory;
  while (!existsSync(existing)) existing = dirname(existing);
  try {
    accessSync(existing, constants.W_OK | constants.X_OK);
    return [];
  } catch {
    const name = topFields(site).get('dir')?.name;
    const detail = `this user cannot write to ${existing}: make it the owner of ${directory}, or set \`dir\` to another directory`;
    return [{ path: name === undefined ? [] : [name], detail }];
  }
}

/**
 * Returns the location in the configuration of a field whose file must already exist. Returns undefined if a process
 * creates the file, or if the value is not from the configuration file.
 */
function fieldPathOf(field: string, origin: Origin): FieldPath | undefined {
  if (['dir', 'keep', 'to'].includes(field)) return undefined;
  if (origin.kind === 'file') return origin.path;
  const isShared = origin.kind === 'derived' && (origin.from === field || origin.from === 'ca');
  return isShared ? [origin.from] : undefined;
}
