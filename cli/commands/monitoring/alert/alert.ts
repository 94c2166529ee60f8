import { type Command, InvalidArgumentError } from 'commander';
import { readSubject, ALERT_RULES } from '../../../../src/apps/alerts/conditions/condition-table.ts';
import { MONITOR_ELECTION } from '../../../../src/apps/alerts/election-names.ts';
import type { Alert, PendingAlert } from '../../../../src/client/alerts/alerts-client.ts';
import { dismissAlert } from '../../../../src/client/alerts/dismiss-alert.ts';
import { SERVICE_DOWN } from '../../../../src/client/alerts/dismissal-names.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../../connection/data-command.ts';
import { findMember } from '../../../connection/find-member.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags, isConfirmed } from '../../../input/confirm.ts';
import { parseTime, parseWhole, timeOption } from '../../../input/parsers.ts';
import { addPeriodFlags, isWithin, type PeriodFlags } from '../../../input/period.ts';
import { badUsage, notFound } from '../../../output/failure.ts';
import { addExamples } from '../../../output/help-page.ts';
import { formatTime, note, print, printDone, printJson } from '../../../output/output.ts';
import { printSentences } from '../../../output/print-sentences.ts';
import { readWithStaleFallback } from '../../../shared/read-with-stale-fallback.ts';
import { rulesFile } from './alert-rules.ts';
import { addAlertDashboardCommand } from './dashboard.ts';
import { hasElectedLeader } from './has-elected-leader.ts';
import { addAlertRunCommand } from './run.ts';
import { addAlertTestCommand } from './test.ts';

/** Adds `kvorum alert`, which notifies operators of problems, directly or through Prometheus. */
export function addAlertCommand(program: Command): void {
  const alert = program.command('alert').description('Send and manage alerts about the cluster');
  addAlertRunCommand(alert);
  addAlertListCommand(alert);
  addAlertTestCommand(alert);
  addSilenceCommands(alert);
  addDismissCommand(alert);
  addAlertRulesCommand(alert);
  addAlertDashboardCommand(alert);
}

const UNWATCHED =
  'No process is monitoring the cluster, so new problems go undetected: start `npx kvorum alert run`.';

interface ListFlags extends DataFlags, PeriodFlags {
  readonly all?: boolean;
  readonly limit?: number;
}

function addAlertListCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List open alerts', [
    'npx kvorum alert list',
    'npx kvorum alert list --all',
    'npx kvorum alert list --all --since 2d',
  ])
    .option('--all', 'also list resolved alerts')
    .option('--limit <count>', 'list at most this many, open alerts first', parseWhole);
  addPeriodFlags(command);
  onCluster(command, async ({ client, call }, flags: ListFlags) => {
    const { found, isStale } = await readWithStaleFallback((options) => client.alerts.list(options), call);
    const { alerts, silences } = found;
    const pending = found.pending.filter(({ sinceWallMs }) => isWithin(flags, sinceWallMs));
    const shown = alerts
      .filter((alert) => (flags.all === true || !isResolved(alert)) && isWithin(flags, alert.sinceWallMs))
      .slice(0, flags.limit);
    if (flags.json === true) return printJson({ alerts: shown, pending, silences });
    const resolved = shown.filter(isResolved);
    const open = shown.filter((alert) => !isResolved(alert));
    const rows = [...open.map(rowOf), ...pending.map(pendingRowOf), ...resolved.map(rowOf)];
    if (rows.length > 0) printSentences(['SINCE', 'ALERT', 'OF', 'STATE', 'TEXT'], rows);
    else print(isStale ? 'Nothing else was wrong before.' : 'No alert is open.');
    if (!isStale && !(await hasElectedLeader(client, MONITOR_ELECTION, call))) note(UNWATCHED);
    if (open.some(({ name }) => name === SERVICE_DOWN))
      note(
        `If a service is gone for good, \`npx kvorum alert dismiss ${SERVICE_DOWN} NAME\` resolves its alert.`,
      );
    for (const { id, name, subject, until, reason } of silences)
      note(
        `silenced until ${formatTimestamp(until)}: ` +
          `${[name, subject].filter(Boolean).join(' ') || 'all'}${reason === '' ? '' : ` (${reason})`}; \`npx kvorum ` +
          `alert unsilence ${id}\` removes the silence`,
      );
  });
}

function isResolved({ endWallMs }: Alert): boolean {
  return endWallMs !== undefined;
}

function rowOf(alert: Alert): readonly string[] {
  const { name, subject, severity, text, sinceWallMs, endWallMs, told } = alert;
  const openState = alert.isClearing === true ? `${severity}, clearing` : severity;
  const state = endWallMs === undefined ? openState : `over ${formatTimestamp(endWallMs)}`;
  return [
    formatTimestamp(sinceWallMs),
    name,
    subject,
    told === undefined ? `${state}, not notified` : state,
    text,
  ];
}

function pendingRowOf({ name, subject, text, sinceWallMs, dueWallMs }: PendingAlert): readonly string[] {
  return [formatTimestamp(sinceWallMs), name, subject, `pending until ${formatTimestamp(dueWallMs)}`, text];
}

interface SilenceFlags extends DataFlags, ConfirmFlags {
  readonly for: number;
  readonly reason?: string;
}

function addSilenceCommands(parent: Command): void {
  const silence = dataCommand(
    parent,
    'silence',
    'Mute notifications for a time; the alerts are still listed',
    [
      'npx kvorum alert silence node-down n2 --for 2h --reason "new disk"',
      'npx kvorum alert silence all --for 30m --reason "moves to new hosts"',
    ],
  )
    .argument('<alert>', 'name as `npx kvorum alert list` shows it, or all', parseName)
    .argument('[subject]', 'affected node, service or other subject (default: any)')
    .addOption(timeOption('--for <time>', 'duration of the silence', { parse: parseTime, usual: '1h' }))
    .option('--reason <text>', 'comment for other operators');
  onCluster(
    addConfirmFlags(silence),
    async (cli, name: string, text: string | undefined, flags: SilenceFlags) => {
      const { client, call } = cli;
      const { for: forMs, reason = '' } = flags;
      const subject = await subjectOf(name, text ?? '', cli);
      const what = [name, subject].filter(Boolean).join(' ') || 'all alerts';
      const question = 'Silence all alerts?';
      const gone = [`notifications about ${what}, for ${formatTime(forMs)}; the alerts are still listed`];
      const isAll = name === '' && subject === '';
      const add = (target: CliContext) =>
        target.client.alerts.silence({
          ...call,
          ...(name !== '' && { name }),
          ...(subject !== '' && { subject }),
          forMs,
          reason,
        });
      await checkDryRun(cli, flags, add);
      if ((isAll || flags.dryRun === true) && !(await isConfirmed(flags, () => ({ question, gone })))) return;
      const silenced = await add(cli);
      if (flags.json === true) return printJson(silenced);
      const until = formatTimestamp(silenced.until);
      note(
        `silenced until ${until}: ${what}; \`npx kvorum alert unsilence ${silenced.id}\` removes the silence`,
      );
      if (name === '' || Object.hasOwn(ALERT_RULES, name)) return;
      const { alerts, pending } = await client.alerts.list(call);
      if (![...alerts, ...pending].some((alert) => alert.name === name))
        note(
          `No alert named ${name} has fired so far. The built-in alerts are ${Object.keys(ALERT_RULES).join(', ')}. ` +
            'The node or service comes after the name.',
        );
    },
  );
  const unsilence = dataCommand(parent, 'unsilence', 'Remove a silence', [
    'npx kvorum alert unsilence 12',
  ]).argument('<id>', 'number that `npx kvorum alert list` shows', parseWhole);
  onCluster(unsilence, async ({ client, call }, id: number, flags: DataFlags) => {
    if (id < 1 || !(await client.alerts.unsilence(id, call)))
      throw notFound(`there is no silence ${id}; \`npx kvorum alert list\` shows them`);
    printDone(flags, { ended: id }, 'silence removed; these alerts send notifications again');
  });
}

function addDismissCommand(parent: Command): void {
  const command = dataCommand(parent, 'dismiss', 'Resolve the alert about a service that is gone for good', [
    'npx kvorum alert dismiss service-down trial --reason "was a test"',
  ])
    .argument('<alert>', `${SERVICE_DOWN}; other alerts resolve with their problem`, parseDismissible)
    .argument('<service>', 'service without instances; the alert returns if it registers and fails again')
    .option('--reason <text>', 'comment for other operators');
  onCluster(
    command,
    async ({ client, call }, _: string, service: string, flags: DataFlags & Pick<SilenceFlags, 'reason'>) => {
      const result = await dismissAlert(client, service, { ...call, reason: flags.reason ?? '' });
      if (result === 'no-alert')
        throw notFound(
          `no ${SERVICE_DOWN} alert about ${service} is open; \`npx kvorum alert list\` shows them`,
        );
      if (result === 'registered')
        throw badUsage(
          `${service} still has instances: repair them, or remove each with \`npx kvorum service deregister ${shellQuote(service)} ID\``,
        );
      printDone(
        flags,
        { dismissed: service },
        `dismissed; the alert resolves shortly, and returns if ${service} fails again`,
      );
    },
  );
}

function parseDismissible(text: string): string {
  if (text === SERVICE_DOWN) return text;
  throw new InvalidArgumentError(
    `Only ${SERVICE_DOWN} can be dismissed, followed by the service. \`npx kvorum alert silence\` mutes other alerts.`,
  );
}

/** Returns the subject of an alert in its canonical form. A node address is resolved to a node id, such as `n2`. */
async function subjectOf(name: string, text: string, cli: CliContext): Promise<string> {
  const isAddress = /:\d+$/.test(text) && readSubject(name, '1') === 'n1';
  return isAddress ? `n${await findMember(text, cli)}` : readSubject(name, text);
}

function parseName(text: string): string {
  if (text === 'all') return '';
  if (/^[a-z][a-z0-9-]{0,63}$/.test(text)) return text;
  throw new InvalidArgumentError('It must be the name of an alert, such as node-down.');
}

function addAlertRulesCommand(parent: Command): void {
  addExamples(parent.command('rules').description('Print alerting rules for Prometheus').option('--json'), [
    'npx kvorum alert rules > kvorum-rules.yml',
  ]).action(() => print(JSON.stringify(rulesFile(), undefined, 2)));
}
