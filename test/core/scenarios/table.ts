/** A group of scenarios from one source: this project, or a test suite of etcd's raft whose claims they check. */
export interface ScenarioGroup {
  /** Directory of the scenarios; empty for this directory itself. */
  readonly directory: string;
  readonly title: string;
  /** Note that applies to several of the group's scenarios, shown once above their table. */
  readonly note?: string;
}

/** Sections of the table in README.md, in this order. */
export const SCENARIO_GROUPS: readonly ScenarioGroup[] = [
  { directory: '', title: 'Our own' },
  {
    directory: 'etcd-data',
    title: 'etcd-io/raft, data-driven scenarios (testdata)',
    note: `A change of the members takes effect as soon as it is in a log (thesis, section 4.1). In etcd's raft, it takes
effect when it is applied.`,
  },
  {
    directory: 'etcd-paper',
    title: 'etcd-io/raft, raft_paper_test.go: one test per sentence of the Raft paper',
  },
  {
    directory: 'etcd-raft',
    title: 'etcd-io/raft, raft_test.go, raft_snap_test.go and raft_flow_control_test.go',
  },
];

/** All 28 data-driven scenarios of etcd-io/raft. */
export const ETCD_DATA: readonly string[] = [
  'single_node',
  'campaign',
  'campaign_learner_must_vote',
  'checkquorum',
  'prevote',
  'prevote_checkquorum',
  'forget_leader',
  'forget_leader_prevote_checkquorum',
  'forget_leader_read_only_lease_based',
  'probe_and_replicate',
  'heartbeat_resp_recovers_from_probing',
  'lagging_commit',
  'replicate_pause',
  'slow_follower_after_compaction',
  'snapshot_succeed_via_app_resp',
  'snapshot_succeed_via_app_resp_behind',
  'async_storage_writes',
  'async_storage_writes_append_aba_race',
  'confchange_v1_add_single',
  'confchange_v1_remove_leader',
  'confchange_v1_remove_leader_stepdown',
  'confchange_v2_add_single_auto',
  'confchange_v2_add_single_explicit',
  'confchange_v2_add_double_auto',
  'confchange_v2_add_double_implicit',
  'confchange_v2_replace_leader',
  'confchange_v2_replace_leader_stepdown',
  'confchange_disable_validation',
];

/** All 26 tests of raft_paper_test.go, without "Test". */
export const ETCD_PAPER: readonly string[] = [
  'FollowerUpdateTermFromMessage',
  'CandidateUpdateTermFromMessage',
  'LeaderUpdateTermFromMessage',
  'RejectStaleTermMessage',
  'StartAsFollower',
  'LeaderBcastBeat',
  'FollowerStartElection',
  'CandidateStartNewElection',
  'LeaderElectionInOneRoundRPC',
  'FollowerVote',
  'CandidateFallback',
  'FollowerElectionTimeoutRandomized',
  'CandidateElectionTimeoutRandomized',
  'FollowersElectionTimeoutNonconflict',
  'CandidatesElectionTimeoutNonconflict',
  'LeaderStartReplication',
  'LeaderCommitEntry',
  'LeaderAcknowledgeCommit',
  'LeaderCommitPrecedingEntries',
  'FollowerCommitEntry',
  'FollowerCheckMsgApp',
  'FollowerAppendEntries',
  'LeaderSyncFollowerLog',
  'VoteRequest',
  'Voter',
  'LeaderOnlyCommitsLogFromCurrentTerm',
];

/** Directory of the scenarios that the playground also shows. They are part of the package. */
export const SHIPPED = '../../../src/testing/scenarios/';

/** Returns the path of a file, relative to this directory. */
export function pathOf(file: string): string {
  return /^[^/]+\.txt$/.test(file) ? SHIPPED + file : file;
}

/** Returns the sentences with which a scenario begins, up to its first command. */
export function claimOf(text: string): string {
  const lines = text.split('\n');
  const end = lines.findIndex((line) => !line.startsWith('#'));
  const claim = lines.slice(0, end).map((line) => line.slice(2));
  return claim.join(' ').replaceAll('|', '\\|');
}

/** Returns the text of README.md: tables of all scenarios with their claims. */
export function renderTable(textOf: (file: string) => string, files: readonly string[]): string {
  const sections = SCENARIO_GROUPS.map(({ directory, title, note }) => {
    const own = files.filter((file) => (file.includes('/') ? file.split('/')[0] : '') === directory).sort();
    const rows = own.map(
      (file) => `| [${file.split('/').at(-1)}](${pathOf(file)}) | ${claimOf(textOf(file))} |`,
    );
    const above = note === undefined ? [] : [note, ''];
    return [`## ${title}: ${own.length}`, '', ...above, '| file | claim |', '| --- | --- |', ...rows].join(
      '\n',
    );
  });
  return `${[INTRODUCTION(files.length), ...sections].join('\n\n')}\n`;
}

const INTRODUCTION = (count: number): string => `# Scenarios: ${count}

Each file plays one scenario on the Raft core, without clock, network or disk. It contains the commands, which
[commands.ts](../../../src/testing/simulation/scenario/commands.ts) explains, and their output. A difference in the output fails the test. A scenario in a
folder has the name of a test of etcd's raft, and checks the same claim.

\`UPDATE=1 npm test -- test/core/scenarios\` writes this page and the outputs.`;
