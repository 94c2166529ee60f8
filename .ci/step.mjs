/**
 * `node .ci/step.mjs RESULTS STAGE FILTER COMMAND…` runs what a run still lacks of a command, and records the result. At
 * first that is all of it. Under `--resume`, it is the failed and the edited test files.
 */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { readChecks, readReport, recordAttempt } from './results.mjs';
import { Sources } from './sources.mjs';

/** An exit status that a crash of this script does not have. */
const HAS_FAILED = 3;

const [directory, stage, filter, ...words] = process.argv.slice(2);
const command = words.join(' ');
const sources = new Sources();

for (const paths of dueAttempts(ownChecks())) attempt(paths);
process.exitCode = ownChecks().some(({ failed }) => failed > 0) ? HAS_FAILED : 0;

function ownChecks() {
  return readChecks(directory).filter((check) => check.stage === stage && check.command === command);
}

/** Returns the test files of each attempt. An attempt without files runs the whole command. */
function dueAttempts(checks) {
  const whole = checks.find(({ path }) => path === undefined);
  if (whole?.isFinal) return [];
  if (whole === undefined || whole.failed > 0 || (stage === 'static' && isEdited(whole))) return [[]];
  const files = checks.filter((check) => check !== whole && !check.isFinal);
  // A failed file runs alone, since a busy host may have been the cause.
  const failed = files.filter((file) => file.failed > 0).map(({ path }) => [path]);
  const edited = files.filter((file) => file.failed === 0 && isEdited(file)).map(({ path }) => path);
  return edited.length > 0 ? [...failed, edited] : failed;
}

function attempt(paths) {
  const { status, files, unhandled } = execute(paths.length === 0 && filter !== '' ? [filter] : paths);
  const isExplained = status === 0 || (unhandled.length === 0 && files.some(({ failed }) => failed > 0));
  const errors = isExplained ? [] : [[`exit status ${status}`, ...unhandled.slice(0, 6)].join(' | ')];
  // A command without test files counts as one test. So does a failure that is not that of a file.
  const own = {
    passed: Number(status === 0 && files.length === 0),
    failed: errors.length,
    skipped: 0,
    errors,
  };
  const results = paths.length > 0 && isExplained ? files : [...files, own];
  recordAttempt(
    directory,
    results.map((result) => ({ ...result, stage, command, hash: hashOf(result) })),
  );
}

function execute(filters) {
  const report = resolve(directory, 'report.json');
  for (const path of [report, `${report}.unhandled`]) rmSync(path, { force: true });
  const [program, ...args] = filters.length === 0 ? words : [...words, '--', ...filters];
  const env = { ...process.env, TEST_REPORT: report };
  const { status, signal, error } = spawnSync(program, args, { stdio: 'inherit', env });
  return { status: status ?? signal ?? error.code, ...readReport(report) };
}

function isEdited(check) {
  return check.hash !== hashOf(check);
}

function hashOf({ path }) {
  return path === undefined ? sources.hashAll() : sources.hashTest(path);
}
