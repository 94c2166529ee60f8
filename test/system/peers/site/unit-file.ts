/** The settings of a systemd unit that the tests emulate. Unknown directives are rejected. */
export interface Unit {
  readonly name: string;
  readonly user: string;
  /** Directory below /var/lib that systemd creates for the user. */
  readonly stateDirectory: string | undefined;
  readonly stateDirectoryMode: number;
  /** Directory below /run that systemd creates for the user, and deletes when the unit stops. */
  readonly runtimeDirectory: string | undefined;
  /** Capabilities that the processes have although their user is not root. */
  readonly capabilities: readonly string[];
  /** Files with environment variables. A file whose name starts with `-` may be missing. */
  readonly environmentFiles: readonly string[];
  readonly environment: readonly string[];
  readonly command: readonly string[];
  /** Command that `systemctl reload` runs; none if the unit can only restart. */
  readonly reload: readonly string[];
  readonly restart: 'no' | 'always' | 'on-failure';
  readonly restartMs: number;
  readonly restartPreventStatuses: readonly number[];
  /** Whether a stop sends SIGTERM to every process of the unit, or only to the main process. */
  readonly killMode: 'control-group' | 'mixed';
  /** Time allowed for a graceful shutdown. */
  readonly stopMs: number;
  /** After this many starts within the interval, systemd gives up. No limit if the interval is 0. */
  readonly startLimit: { readonly burst: number; readonly intervalMs: number };
  readonly after: readonly string[];
  /** Whether `systemctl enable` makes the unit start at boot. */
  readonly startsWithHost: boolean;
}

/** Parses a unit as systemd does: the defaults are those of systemd.service(5) and systemd.unit(5). */
export function parseUnit(name: string, text: string): Unit {
  const lines = text.replaceAll('\\\n', ' ').split('\n');
  const settings = new Map<string, string[]>();
  for (const line of lines) {
    if (line === '' || /^[#;[]/.test(line)) continue;
    const [key = '', value = ''] = line.split(/=(.*)/s);
    if (!KNOWN.has(key)) throw new Error(`${name}: the test does not apply ${key}=`);
    settings.set(key, [...(settings.get(key) ?? []), value.trim()]);
  }
  const last = (key: string, preset = ''): string => settings.get(key)?.at(-1) ?? preset;
  const words = (key: string): readonly string[] => (settings.get(key) ?? []).flatMap(wordsOf);
  return {
    name,
    user: last('User', 'root'),
    stateDirectory: settings.get('StateDirectory')?.at(-1),
    stateDirectoryMode: Number.parseInt(last('StateDirectoryMode', '0755'), 8),
    runtimeDirectory: settings.get('RuntimeDirectory')?.at(-1),
    capabilities: words('AmbientCapabilities'),
    environmentFiles: settings.get('EnvironmentFile') ?? [],
    environment: words('Environment'),
    command: words('ExecStart'),
    reload: words('ExecReload'),
    restart: oneOf(last('Restart', 'no'), ['no', 'always', 'on-failure']),
    restartMs: milliseconds(last('RestartSec', '0.1')),
    restartPreventStatuses: words('RestartPreventExitStatus').map(Number),
    killMode: oneOf(last('KillMode', 'control-group'), ['control-group', 'mixed']),
    stopMs: milliseconds(last('TimeoutStopSec', '90')),
    startLimit: {
      burst: Number(last('StartLimitBurst', '5')),
      intervalMs: milliseconds(last('StartLimitIntervalSec', '10')),
    },
    after: words('After'),
    startsWithHost: words('WantedBy').includes('multi-user.target'),
  };
}

/** Accepted directives. `LimitNOFILE` and `OOMPolicy` are not applied, because a container may not set them. */
const KNOWN: ReadonlySet<string> = new Set(
  [
    'Description Wants After StartLimitIntervalSec StartLimitBurst WantedBy',
    'User StateDirectory StateDirectoryMode EnvironmentFile Environment ExecStart',
    'Restart RestartSec RestartPreventExitStatus KillMode TimeoutStopSec ExecReload',
    'RuntimeDirectory AmbientCapabilities LimitNOFILE OOMPolicy',
  ].flatMap((line) => line.split(' ')),
);

function wordsOf(text: string): readonly string[] {
  return Array.from(text.matchAll(/"([^"]*)"|'([^']*)'|\S+/g), ([word, one, other]) => one ?? other ?? word);
}

function oneOf<const Word extends string>(text: string, known: readonly Word[]): Word {
  const word = known.find((each) => each === text);
  if (word === undefined) throw new Error(`the test knows ${known.join(', ')}, not ${text}`);
  return word;
}

function milliseconds(seconds: string): number {
  const ms = Number(seconds) * 1_000;
  if (!Number.isFinite(ms)) throw new Error(`the test knows times in seconds, not ${seconds}`);
  return ms;
}
