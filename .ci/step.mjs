/**
 * `node .ci/step.mjs RESULTS STAGE FILTER COMMAND…` runs what a run still lacks of a command, and records the result. At
 * first that is all of it. Under `--resume`, it is the failed, the edited and the unfinished test files.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { readChecks, readProgress, readReport, recordAttempt } from './results.mjs';
import { Sources } from './sources.mjs';

/** An exit status that a crash of this script does not have. */
const HAS_FAILED = 3;
/** The commands that run vitest once, in this directory. Only their files are recorded as they end. */
const PLAIN_TESTS = /^(env \S+ )?npm (test|run test:\w+( -- \w+)?)$/;
const PROGRESS_INTERVAL_MS = 500;
const NO_TESTS = { passed: 0, failed: 0, skipped: 0, errors: [] };

const [directory, stage, filter, ...words] = process.argv.slice(2);
const command = words.join(' ');
const sources = new Sources();

for (const paths of dueAttempts(ownChecks())) await attempt(paths);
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
  const unfinished = (whole.planned ?? []).filter((path) => !checks.some((check) => check.path === path));
  const rest = [...edited, ...unfinished];
  return rest.length > 0 ? [...failed, rest] : failed;
}

async function attempt(paths) {
  const { status, files, unhandled } = await execute(paths.length === 0 && filter !== '' ? [filter] : paths);
  const isExplained = status === 0 || (unhandled.length === 0 && files.some(({ failed }) => failed > 0));
  const errors = isExplained ? [] : [[`exit status ${status}`, ...unhandled.slice(0, 6)].join(' | ')];
  // A command without test files counts as one test. So does a failure that is not that of a file.
  const own = {
    passed: Number(status === 0 && files.length === 0),
    failed: errors.length,
    skipped: 0,
    errors,
  };
  record(paths.length > 0 && isExplained ? files : [...files, own]);
}

function record(results) {
  recordAttempt(
    directory,
    results.map((result) => ({ ...result, stage, command, hash: hashOf(result) })),
  );
}

async function execute(filters) {
  const report = resolve(directory, 'report.json');
  const progress = resolve(directory, 'progress');
  for (const path of [progress, report, `${report}.unhandled`]) rmSync(path, { force: true });
  const separator = filters.length === 0 || words.includes('--') ? [] : ['--'];
  const [program, ...args] = [...words, ...separator, ...filters];
  const env = { ...process.env, TEST_REPORT: report };
  if (PLAIN_TESTS.test(command)) env.TEST_PROGRESS = progress;
  const timer = recordProgress(progress);
  const child = spawn(program, args, { stdio: 'inherit', env });
  const [status, signal] = await once(child, 'exit').catch((error) => [error.code]);
  clearInterval(timer);
  return { status: status ?? signal, ...readReport(report) };
}

/** Records each test file as it ends, so that an interrupted command resumes with the others. */
function recordProgress(path) {
  let lines = 0;
  return setInterval(() => {
    for (const { planned, file, unhandled } of readProgress(path, lines)) {
      lines++;
      // A command that has failed as a whole stays failed until an attempt completes it.
      if (planned !== undefined && ownChecks().length === 0) record([{ ...NO_TESTS, planned }]);
      if (unhandled.length > 0) record([{ ...NO_TESTS, failed: 1, errors: unhandled.slice(0, 6) }]);
      if (file !== undefined) record([file]);
    }
  }, PROGRESS_INTERVAL_MS);
}

function isEdited(check) {
  return check.hash !== hashOf(check);
}

function hashOf({ path }) {
  return path === undefined ? sources.hashAll() : sources.hashTest(path);
}
