import { EXIT_MEANINGS, EXIT_STATUS } from '../../../cli/output/exit-status.ts';
import { PROCESS_ROLES } from '../../../cluster/site/site-roles.ts';
import { NODE_EXIT_MEANINGS } from '../../../cluster/supervisor/program-kinds.ts';
import { ALERT_RULES } from '../../../src/apps/alerts/conditions/condition-table.ts';
import { ENDPOINTS } from '../../../src/apps/consul/http/endpoints.ts';
import { ALL_CALLS } from '../../../src/apps/etcd/all-calls.ts';
import { PROBLEMS } from '../../../src/apps/shared/problem-codes.ts';
import { ERROR_FACTS } from '../../../src/lib/base/errors.ts';
import { PLAY_ACTIONS } from '../../../src/testing/simulation/play/play-actions.ts';
import { COMMANDS } from '../../../src/testing/simulation/scenario/commands.ts';
import { LAYERS } from '../../lint/layers.ts';
import { API_TOPICS, apiIndex, apiReference } from './api-reference.ts';
import {
  clusterSections,
  COMMAND_TOPICS,
  commandIndex,
  commandReference,
  flagVariables,
} from './command-reference.ts';
import { gatewayReference } from './gateway-reference.ts';
import { apiLimits, fixedLimits, gatewayLimits, nodeLimits } from './limits-reference.ts';
import { fenced, type Row, table } from './markdown.ts';
import { metricsReference } from './metrics-reference.ts';

/** Tables that pages generate from the code, by the name in their markers. */
export const TABLES: Readonly<Record<string, () => string | Promise<string>>> = {
  alerts,
  api: apiIndex,
  ...Object.fromEntries(Object.keys(API_TOPICS).map((topic) => [`api/${topic}`, () => apiReference(topic)])),
  cli: commandIndex,
  ...Object.fromEntries(
    Object.keys(COMMAND_TOPICS).map((topic) => [`cli/${topic}`, () => commandReference(topic)]),
  ),
  clusterSections,
  commands: () => commandTable('Command', COMMANDS),
  consul,
  actions: () => commandTable('Action', PLAY_ACTIONS),
  errors,
  etcd,
  exits,
  apiLimits,
  fixedLimits,
  flagVariables,
  gateway: gatewayReference,
  gatewayLimits,
  layers,
  metrics: metricsReference,
  nodeLimits,
  problems,
  'role/alerts': () => roleCommands('alerts'),
  'role/backups': () => roleCommands('backups'),
};

function alerts(): string {
  const rows = Object.entries(ALERT_RULES).map(([name, { means, waitMs, severity, next }]) => [
    `\`${name}\``,
    means,
    waitMs < 60_000 ? `${waitMs / 1_000} s` : `${waitMs / 60_000} min`,
    severity === 'critical' ? 'yes' : '',
    `\`${next}\``,
  ]);
  return table(['Alert', 'Condition', 'For', 'Critical', 'Details'], rows);
}

/** Renders a table of typed commands and what they do. */
function commandTable(
  heading: string,
  kinds: Readonly<Record<string, { readonly words: string; readonly does: string }>>,
): string {
  const rows = Object.entries(kinds).map(([name, { words, does }]) => [
    `\`${`${name} ${words}`.trim()}\``,
    does,
  ]);
  return table([heading, 'Description'], rows);
}

function flags(name: string, values: readonly string[]): string {
  return values.map((value) => ` --${name} ${value}`).join('');
}

/** Renders the commands that create the role of one of Kvorum's processes, and a user and a token for the process. */
function roleCommands(role: keyof typeof PROCESS_ROLES): string {
  const { roles, read, write } = PROCESS_ROLES[role];
  const commands = [
    `npx kvorum role add ${role}${flags('include', roles)}${flags('read', read)} \\\n ${flags('write', write)}`,
    `npx kvorum user add ${role} --role ${role} --no-password`,
    `npx kvorum token add ${role} > ${role}.token`,
  ];
  return `${fenced('sh', commands.join('\n'))}\n`;
}

function consul(): string {
  const rows = ENDPOINTS.map(({ methods, path, differs, instead, isOwn }) => [
    instead === undefined ? methods.filter((method) => method !== 'POST').join(' ') : '',
    `\`${path.replace('{rest*}', '…').replace('*}', '}')}\``,
    instead === undefined
      ? (differs ?? (isOwn === true ? 'has no counterpart in Consul' : 'works'))
      : `unsupported: use ${instead}`,
  ]);
  return table(['Method', 'Path', 'Support'], rows);
}

function nameOf(call: string): string {
  return `\`${call.replace(/.*\//, '')}\``;
}

function etcd(): string {
  const works = new Map<string, string[]>();
  const refused: Row[] = [];
  for (const call of ALL_CALLS) {
    const [service = ''] = call.name.replace(/^[\w.]+\./, '').split('/');
    if (call.kind === 'refused') refused.push([service, nameOf(call.name), `unsupported: ${call.instead}`]);
    else works.set(service, [...(works.get(service) ?? []), nameOf(call.name)]);
  }
  const rows = Array.from(works, ([service, names]) => [service, names.join(' '), 'works']);
  return table(['Service', 'Calls', 'Support'], [...rows, ...refused]);
}

function errors(): string {
  const rows = Object.entries(ERROR_FACTS).map(([code, { outcome, retryable, advice }]) => [
    `\`${code}\``,
    outcome,
    retryable ? 'yes' : 'no',
    advice,
  ]);
  return table(['Code', 'Outcome', 'Retryable', 'Advice'], rows);
}

function exits(): string {
  const statuses = new Set([...Object.keys(EXIT_MEANINGS), ...Object.keys(NODE_EXIT_MEANINGS)]);
  const rows = Array.from(statuses, Number)
    .toSorted((one, other) => one - other)
    .map((status) => [String(status), EXIT_MEANINGS[status], NODE_EXIT_MEANINGS[status], codesOf(status)]);
  return table(['Status', 'Commands', '`npx kvorum node`', 'Error codes of commands'], rows);
}

function codesOf(status: number): string {
  const codes = Object.entries(EXIT_STATUS).filter(([, each]) => each === status);
  return codes.map(([code]) => `\`${code}\``).join(' ');
}

function problems(): string {
  const rows = Object.entries(PROBLEMS).map(([code, { status, title, advice }]) => [
    String(status),
    `\`${code}\``,
    title,
    advice,
  ]);
  return table(['Status', 'Code', 'Meaning', 'Advice'], rows);
}

function layers(): string {
  const rows = LAYERS.map(({ path, imports, declarations, packages, deterministic }) => [
    `\`${path}\``,
    `${code(imports)}${declarations ? ' and declarations of `core`' : ''}`,
    code(packages),
    deterministic ? 'no' : 'yes',
  ]);
  return table(['layer', 'may import', 'packages', '`node:` modules'], rows);
}

function code(paths: readonly string[] = []): string {
  return paths.map((path) => `\`${path.replace(/^src\//, '')}\``).join(' ');
}
