/** Prints the end of `.ci/run` from the results in a directory: stage times, slowest files, failures and counts. */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const SLOWEST_FILES = 10;

const steps = linesOf('steps').map(readStep);
const stages = linesOf('stages').map((line) => {
  // The decimal separator of bash's `time` follows the locale.
  const [name, ...times] = line.replaceAll(',', '.').split(' ');
  const [wall, user, system] = times.map(Number);
  return { name, wall, cpu: user + system, steps: steps.filter(({ stage }) => stage === name) };
});
const total = { name: 'total', wall: sum(stages, 'wall'), cpu: sum(stages, 'cpu'), steps };

console.log();
printRow('STAGE', ['WALL s', 'CPU s', 'PASSED', 'FAILED']);
for (const { name, wall, cpu, steps } of [...stages, total])
  printRow(name, [Math.round(wall), Math.round(cpu), sum(steps, 'passed'), sum(steps, 'failed')]);

const files = steps.flatMap((step) => step.files).toSorted((one, other) => other.seconds - one.seconds);
if (files.length > 0) console.log('\nSlowest files:');
for (const { path, seconds } of files.slice(0, SLOWEST_FILES))
  console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);

console.log();
for (const failure of steps.flatMap((step) => step.failures)) console.log(`failed: ${failure}`);
console.log(`${sum(steps, 'passed')} passed, ${sum(steps, 'failed')} failed`);
process.exitCode = sum(steps, 'failed') === 0 ? 0 : 1;

/** A command that wrote no report of vitest counts as one test. A command that failed counts as at least one failure. */
function readStep(line) {
  const [stage, status, path, command] = line.split('\t');
  const isFailed = status !== '0';
  const report = JSON.parse(readFileSync(path, 'utf8') || '{}');
  const { numPassedTests = Number(!isFailed), numFailedTests = 0, testResults = [] } = report;
  return {
    stage,
    passed: numPassedTests,
    failed: Math.max(numFailedTests, Number(isFailed)),
    files: testResults.map(({ name, startTime, endTime }) => ({
      path: relative('.', name),
      seconds: (endTime - startTime) / 1_000,
    })),
    failures: isFailed ? [`${command}: exit status ${status}`, ...testResults.flatMap(failuresOf)] : [],
  };
}

function failuresOf({ name, status, message, assertionResults }) {
  const failed = assertionResults.filter((test) => test.status === 'failed');
  if (status === 'failed' && failed.length === 0) return [`${name}: ${firstLines(message)}`];
  return failed.map((test) => `${name}: ${test.fullName}: ${firstLines(test.failureMessages[0])}`);
}

function firstLines(text = '') {
  return text.split('\n').slice(0, 6).join(' | ').slice(0, 900);
}

function linesOf(name) {
  return readFileSync(join(process.argv[2], name), 'utf8').match(/.+/g) ?? [];
}

function sum(items, field) {
  return items.reduce((all, item) => all + item[field], 0);
}

function printRow(name, cells) {
  console.log(name.padEnd(12) + cells.map((cell) => String(cell).padStart(8)).join(''));
}
