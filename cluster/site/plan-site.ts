import { isIP } from 'node:net';
import { join } from 'node:path';
import { isRecord } from '../../src/lib/base/is-object.ts';
import type { FieldPath, SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { readYesNo } from '../../src/lib/text/read-yes-no.ts';
import type { ProgramKind } from '../supervisor/program-kinds.ts';
import { NEEDING_PORT } from '../supervisor/program-kinds.ts';
import { findProgramConflicts } from './find-conflicts.ts';
import { ETCD_USER, type HostCertificates, trustedFile } from './host-certificates.ts';
import type { LocalPlacement } from './local-placement.ts';
import {
  certificateFields,
  etcdUserFields,
  isEtcdUser,
  planCertificates,
  userFields,
} from './plan-certificates.ts';
import {
  type Derived,
  type Environment,
  findPathError,
  flagsOf,
  helpWithUnknownField,
  plainName,
  type Program,
  resolveFields,
} from './resolve-fields.ts';
import { findSectionVariables } from './section-variables.ts';
import { ACCESS_VARIABLE, INHERIT_VARIABLE, planAccess } from './service-access.ts';
import { PASSWORD_FIELD, planAuthentication, type SiteAuthentication } from './site-authentication.ts';
import { type Fields, SERVICE_NAME, SERVICE_NAME_RULE, type SiteFile } from './site-file.ts';
import { dataDirectoryOf, nodesOf, onOf, type TopFields, topFields } from './site-hosts.ts';
import { advertisedHost, readVariables, variablesOf } from './site-variables.ts';
import type { PlannedProgram } from './supervised-program.ts';

/** What a plan depends on, besides the configuration file. */
export interface SiteSources {
  readonly environment: Environment;
  readonly loadProgram: (kind: ProgramKind) => Promise<Program>;
  /** The gateways' configuration in the store, as JSON, if the caller has read it. */
  readonly gatewayDocument?: string | undefined;
}

export interface SitePlan {
  readonly programs: readonly PlannedProgram[];
  /** Certificates that this host issues for its processes; undefined if the configuration file has no `ca-key`. */
  readonly certificates: HostCertificates | undefined;
  /** Undefined if the configuration file does not ask for authentication. */
  readonly authentication: SiteAuthentication | undefined;
  readonly issues: readonly SettingsIssue[];
}

/** Top-level fields that are passed as flags to several processes. */
const SHARED_FIELDS: readonly string[] = [
  'cluster-id',
  'endpoints',
  'ca',
  'cert',
  'key',
  'token-file',
  'timeout',
  'trusted-network',
];
const SECTIONS: readonly ProgramKind[] = [
  'node',
  'gateway',
  'shop',
  'backups',
  'consul',
  'etcd',
  'api',
  'alerts',
  'dashboard',
];
/** All fields that the top level of the configuration file may have. */
export const TOP_LEVEL_FIELDS: readonly string[] = [
  ...SHARED_FIELDS,
  'ca-key',
  PASSWORD_FIELD,
  'names',
  'hosts',
  'dir',
  'environment',
  'environment-file',
  ...SECTIONS,
  'services',
];

/** Environment variable through which Node.js trusts additional CAs. Many hosts already set it, for the CA of a proxy. */
const EXTRA_CA_VARIABLE = 'NODE_EXTRA_CA_CERTS';

interface Planning extends SiteSources {
  readonly site: SiteFile;
  readonly top: TopFields;
  readonly nodes: readonly string[];
  readonly placement: LocalPlacement | undefined;
  readonly certificates: HostCertificates | undefined;
  /** The services on this host, by the user as which they authenticate. */
  readonly users: Map<string, readonly string[]>;
  readonly issues: SettingsIssue[];
}

/** Matches shell metacharacters, such as pipes, redirections, globs and substitutions. */
const SHELL_SYNTAX = /[|&;<>$`*?~()]/;

/**
 * Determines which processes run on this host, and with which settings.
 *
 * @param placement - this host's entry in `hosts`; undefined if the configuration file lists no hosts
 */
export async function planSite(
  site: SiteFile,
  placement: LocalPlacement | undefined,
  sources: SiteSources,
): Promise<SitePlan> {
  const { environment } = sources;
  const issues: SettingsIssue[] = [];
  const top = topFields(site);
  for (const { name } of top.values()) {
    const help = helpWithUnknownField(name, TOP_LEVEL_FIELDS);
    if (help !== undefined) issues.push({ path: [name], detail: `is not a field of this file; ${help}` });
  }
  const nodes = nodesOf(top.get('hosts')?.value, issues);
  const dir = top.get('dir');
  const dirFault = findPathError(dir?.value);
  if (dir !== undefined && dirFault !== undefined) issues.push({ path: [dir.name], detail: dirFault });
  const made = planCertificates(site, top, { placement, dir: dataDirectoryOf(site), issues });
  const variables: Record<string, string> = {
    ...readVariables(site.directory, top.get('environment-file'), issues),
    ...variablesOf(top.get('environment'), [], issues),
  };
  for (const name of [ACCESS_VARIABLE, INHERIT_VARIABLE].filter((each) => each in variables))
    issues.push({
      path: [],
      detail: `sets ${name} for all processes; set it in the entry of each service that needs it`,
    });
  const trusted = variables[EXTRA_CA_VARIABLE] ?? environment[EXTRA_CA_VARIABLE];
  const certificates = made && { ...made, trusted };
  // Make all processes trust the site's CA, so that gateways and services can verify the shop's certificates.
  const shared = { ...variables, ...(made && { [EXTRA_CA_VARIABLE]: trustedFile(made.directory) }) };
  const planning: Planning = {
    ...sources,
    site,
    top,
    nodes,
    placement,
    certificates,
    environment: { ...shared, ...environment },
    users: new Map(),
    issues,
  };
  const programs = [
    ...(await planNodes(planning)),
    ...(await planSections(planning)),
    ...(await planServices(planning)),
  ].map((program) => ({ ...program, environment: { ...shared, ...program.environment } }));
  issues.push(...findProgramConflicts(programs));
  if (programs.length === 0 && issues.length === 0)
    issues.push({ path: [], detail: 'defines no process for this host; add a section such as `node:`' });
  const authentication = planAuthentication(site, top, { ...planning, programs });
  const users = [...planning.users.keys(), ...(programs.some(isEtcdUser) ? [ETCD_USER] : [])];
  return { programs, authentication, certificates: certificates && { ...certificates, users }, issues };
}

async function planNodes(planning: Planning): Promise<readonly PlannedProgram[]> {
  const { top, nodes, placement } = planning;
  const fields = sectionOf(planning, 'node');
  // Each host runs a node, unless the file says `node: false`.
  if (fields === undefined && (top.has('node') || nodes.length === 0)) return [];
  const addresses = nodes.length === 0 ? [undefined] : (placement?.nodes ?? []);
  const isAlone = addresses.length === 1;
  return Promise.all(
    addresses.map((address) => {
      const port = address?.slice(address.lastIndexOf(':') + 1);
      const name = isAlone ? 'node' : `node-${port}`;
      const derived = {
        dir: derivedDir(planning, name),
        address: address === undefined ? undefined : { value: address, from: 'hosts' },
        'tls-ca': tlsCaOf(planning, fields ?? {}),
      };
      return planProgram(planning, 'node', { name, fields: fields ?? {}, path: ['node'], derived });
    }),
  );
}

/** Derives a node's `tls-ca` from the top-level `ca`, but only if the node has a certificate of its own. */
function tlsCaOf({ top }: Planning, fields: Fields): Derived | undefined {
  const written = [...Object.keys(fields).map(plainName), ...top.keys()];
  const hasCertificate = ['ca-key', 'tls-cert'].some((name) => written.includes(name));
  const ca = top.get('ca');
  return ca === undefined || !hasCertificate ? undefined : { value: ca.value, from: 'ca' };
}

async function planSections(planning: Planning): Promise<readonly PlannedProgram[]> {
  const plans: Promise<PlannedProgram>[] = [];
  for (const name of SECTIONS.filter((kind) => kind !== 'node')) {
    const fields = sectionOf(planning, name);
    if (fields === undefined || !isHere(planning, fields, [name])) continue;
    const derived = derivedFields(planning, name);
    plans.push(planProgram(planning, name, { name, fields, path: [name], derived }));
  }
  return Promise.all(plans);
}

function derivedFields(planning: Planning, kind: ProgramKind): Section['derived'] {
  if (kind === 'consul') return { dir: derivedDir(planning, kind), address: localAddress(planning) };
  if (kind === 'etcd') return { endpoints: localNodeFirst(planning) };
  if (kind === 'api') return { 'allow-host': hostNames(planning) };
  const keepsSettings = kind === 'gateway' || kind === 'shop' || kind === 'backups';
  return keepsSettings ? { keep: derivedDir(planning, join(kind, 'settings.json')) } : {};
}

async function planServices(planning: Planning): Promise<readonly PlannedProgram[]> {
  const { top, issues } = planning;
  const services = top.get('services');
  if (services === undefined) return [];
  if (!isRecord(services.value)) {
    issues.push({ path: [services.name], detail: 'must be a mapping with one field for each service' });
    return [];
  }
  const sectionVariables = await variablesOfSections(planning);
  const plans: Promise<PlannedProgram>[] = [];
  for (const [name, fields] of Object.entries(services.value)) {
    const path = [services.name, name];
    if (!SERVICE_NAME.test(name)) issues.push({ path, detail: SERVICE_NAME_RULE });
    else if (!isRecord(fields)) issues.push({ path, detail: 'must have the field `command`' });
    else if (isHere(planning, fields, path)) {
      const derived = userFields(planning.certificates, { name, fields, path }, planning);
      plans.push(planProgram(planning, 'service', { name, fields, path, derived, sectionVariables }));
    }
  }
  return Promise.all(plans);
}

/** All hosts get the same variables, so a section counts on whichever host it runs. Its errors are reported there. */
async function variablesOfSections(planning: Planning): Promise<readonly string[]> {
  const anywhere = { ...planning, issues: [] };
  const names: string[] = [];
  for (const name of ['backups', 'gateway'] as const) {
    const fields = sectionOf(anywhere, name);
    if (fields === undefined) continue;
    const section = { name, fields, path: [name], derived: derivedFields(anywhere, name) };
    names.push(...(await findSectionVariables(await planProgram(anywhere, name, section), planning)));
  }
  return names;
}

interface Section {
  readonly name: string;
  readonly fields: Fields;
  readonly path: FieldPath;
  readonly derived: Readonly<Record<string, Derived | undefined>>;
  /** For a service: the inherited variables that Kvorum's sections use. */
  readonly sectionVariables?: readonly string[];
}

async function planProgram(
  { site, top, nodes, placement, certificates, environment, loadProgram, issues }: Planning,
  kind: ProgramKind,
  { name, fields, path, derived, sectionVariables = [] }: Section,
): Promise<PlannedProgram> {
  const program = await loadProgram(kind);
  const shared = Object.fromEntries(
    SHARED_FIELDS.flatMap((field) => {
      const found = top.get(field);
      return found === undefined ? [] : [[field, { value: found.value, from: field }]];
    }),
  );
  const nodeAddresses = { value: nodes, from: 'hosts' };
  const clusterFields = {
    ...(nodes.length > 0 && { endpoints: nodeAddresses, hosts: nodeAddresses }),
    ...(certificates && certificateFields(certificates, kind, { fields, top })),
  };
  const isService = kind === 'service';
  const own = variablesOf({ name: 'environment', value: fields['environment'] }, path, issues);
  const entry = { fields, variables: own, derived };
  const limited = isService ? planAccess({ ...entry, top, environment, sectionVariables }) : undefined;
  const variables = { ...limited?.unset, ...own };
  const sources = {
    program,
    fields,
    path,
    directory: site.directory,
    derived: { ...clusterFields, ...shared, ...(limited?.derived ?? derived) },
    environment: { ...environment, ...variables },
  };
  let resolved = resolveFields(sources);
  // Only a site with `PASSWORD_FIELD` creates users.
  if (kind === 'etcd' && certificates !== undefined && top.has(PASSWORD_FIELD)) {
    const user = etcdUserFields(certificates, resolved.settings, sources.environment);
    resolved = resolveFields({ ...sources, derived: { ...sources.derived, ...user } });
  }
  issues.push(...resolved.issues);
  const words =
    program.argument === undefined
      ? []
      : argumentWords(fields[program.argument], [...path, program.argument], issues);
  if (isService && words.length === 0)
    issues.push({ path, detail: 'needs a `command`, such as `node server.js`' });
  const isSet = (field: string): boolean =>
    resolved.settings.some((setting) => setting.field === field && setting.texts.length > 0);
  const unused = isService && !isSet('port') ? NEEDING_PORT.find(isSet) : undefined;
  if (unused !== undefined) issues.push({ path, detail: `needs a \`port\` for its \`${unused}\`` });
  for (const { field, isRequired } of program.fields)
    if (isRequired && !isSet(field)) issues.push({ path, detail: `needs a \`${field}\`` });
  if (kind === 'backups' && !isSet('to') && !isSet('pipe'))
    issues.push({ path, detail: 'needs a directory as `to`, or a command as `pipe`' });
  else if (resolved.issues.length === 0) {
    const detail = await program.findConflict?.(resolved.settings);
    if (detail !== undefined) issues.push({ path, detail });
  }
  return {
    name,
    kind,
    settings: resolved.settings,
    words: [
      ...program.words,
      ...flagsOf(resolved.settings),
      ...(isService ? [`--service=${name}`, '--'] : []),
      ...words,
    ],
    environment: { ...advertisedHost(placement?.host, resolved.settings, environment), ...variables },
    access: limited?.access,
  };
}

function argumentWords(value: unknown, path: FieldPath, issues: SettingsIssue[]): readonly string[] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value;
  try {
    if (typeof value === 'string') return splitCommand(value);
    issues.push({ path, detail: 'must be a string, or a list of strings' });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    issues.push({ path, detail: error.message });
  }
  return [];
}

/** Returns the fields of a section; undefined if the file omits or disables it. */
function sectionOf({ top, issues }: Planning, name: ProgramKind): Fields | undefined {
  const found = top.get(name);
  const isWanted = typeof found?.value === 'string' ? readYesNo(found.value) : undefined;
  if (found === undefined || isWanted === false) return undefined;
  if (found.value === null || isWanted === true) return {};
  if (isRecord(found.value)) return found.value;
  issues.push({ path: [found.name], detail: 'must be a mapping, or `true`' });
  return undefined;
}

function isHere({ nodes, placement, issues }: Planning, fields: Fields, path: FieldPath): boolean {
  const on = onOf(fields);
  if (on === undefined) return true;
  if (nodes.length === 0) issues.push({ path: [...path, 'on'], detail: 'needs the top-level field `hosts`' });
  return placement !== undefined && on.includes(placement.host);
}

/** Lists the local node first, because the etcd-compatible server is paired with its first endpoint. */
function localNodeFirst({ nodes, placement }: Planning): Derived | undefined {
  const first = placement?.nodes[0];
  if (first === undefined) return undefined;
  return { value: [first, ...nodes.filter((node) => node !== first)], from: 'hosts' };
}

/**
 * Returns the address for the Consul-compatible agent if this host is listed by IP address. For a host name, the agent
 * detects its address itself, because its DNS responses must contain IP addresses.
 */
function localAddress({ placement }: Planning): Derived | undefined {
  return placement === undefined || isIP(placement.host) === 0
    ? undefined
    : { value: placement.host, from: 'hosts' };
}

/** Returns the names under which clients reach this host, directly or through a gateway. */
function hostNames({ top, placement }: Planning): Derived | undefined {
  const value = [top.get('names')?.value ?? [], placement?.host ?? []].flat();
  return value.length === 0 ? undefined : { value, from: top.has('names') ? 'names' : 'hosts' };
}

/** Returns a path inside the data directory. */
function derivedDir({ site }: Planning, name: string): Derived {
  return { value: join(dataDirectoryOf(site), name), from: 'dir' };
}

/**
 * Splits a command into arguments, honouring shell quotes. A Windows path keeps its backslashes. Throws a TypeError if the
 * command needs a shell, a quote is open, or a backslash is ambiguous.
 */
export function splitCommand(text: string): readonly string[] {
  const words: string[] = [];
  const wordPattern = /\s*((?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+)/suy;
  for (let end = 0; ; end = wordPattern.lastIndex) {
    const [, word] = wordPattern.exec(text) ?? [];
    if (word === undefined) {
      if (text.slice(end).trim() === '') break;
      if (text.endsWith('\\') || /:\\[^"]*\\"/.test(text))
        throw new TypeError('has a path that ends with a `\\`: put the path in single quotes');
      throw new TypeError('has an unclosed quote');
    }
    const bare = word.replaceAll(/"(?:[^"\\]|\\.)*"|'[^']*'|\\./gsu, '');
    const sign = SHELL_SYNTAX.exec(bare)?.[0];
    if (sign !== undefined) {
      const shell = JSON.stringify(['sh', '-c', text]);
      throw new TypeError(`has a \`${sign}\`, which only a shell understands: write ${shell}`);
    }
    words.push(isWindowsPath(word) ? windowsPathOf(word) : unquoted(word));
  }
  return words;
}

/** Whether a word has an unquoted backslash before a letter or digit, which escapes nothing, or is a quoted UNC path. */
function isWindowsPath(word: string): boolean {
  const segments = word.match(/"(?:[^"\\]|\\.)*"|'[^']*'|\\./gsu) ?? [];
  return segments.some((segment) => /^\\[\p{L}\p{N}]|^"\\\\[\w.-]+\\\w/u.test(segment));
}

function windowsPathOf(word: string): string {
  if (/\\[\s"']/.test(word))
    throw new TypeError(
      'has a `\\` that may end a Windows path or escape a character: put the path in single quotes',
    );
  return word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2');
}

function unquoted(word: string): string {
  return word.replaceAll(
    /"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/gsu,
    (_, double?: string, single?: string, one?: string) =>
      double === undefined ? (single ?? one ?? '') : double.replaceAll(/\\(["\\$`])/g, '$1'),
  );
}
