/** Prints the end of `.ci/run` from the results in a directory: stage times, slowest files, failures and counts. */
import { join } from 'node:path';
import { readChecks, readLines } from './results.mjs';

const SLOWEST_FILES = 10;

const checks = readChecks(process.argv[2]);
const times = readLines(join(process.argv[2], 'times')).map((line) => {
  // The decimal separator of bash's `time` follows the locale.
  const [stage, wall, user, system] = line.replaceAll(',', '.').split(' ');
  return { stage, wall: Number(wall), cpu: Number(user) + Number(system) };
});

console.log();
printRow('STAGE', ['WALL s', 'CPU s', 'PASSED', 'FAILED', 'SKIPPED']);
for (const name of new Set(times.map(({ stage }) => stage))) printSums(name, ({ stage }) => stage === name);
printSums('total', () => true);

const files = checks
  .filter(({ path }) => path !== undefined)
  .toSorted((one, other) => other.seconds - one.seconds);
if (files.length > 0) console.log('\nSlowest files:');
for (const { path, seconds } of files.slice(0, SLOWEST_FILES))
  console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);

console.log();
for (const { failed, hash, firstFailure } of checks)
  if (failed === 0 && firstFailure !== undefined)
    printErrors(hash === firstFailure.hash ? 'flaky' : 'passed after an edit', firstFailure);
for (const check of checks) printErrors(check.isFinal ? 'failed safety check' : 'failed', check);
if (checks.some(({ failed, isFinal }) => failed > 0 && !isFinal))
  console.log('`.ci/run --resume` repeats what has failed, except for safety checks.');
console.log(`${sum(checks, 'passed')} passed, ${sum(checks, 'failed')} failed`);
process.exitCode = sum(checks, 'failed') === 0 ? 0 : 1;

function printSums(name, isIncluded) {
  printRow(name, [
    ...['wall', 'cpu'].map((field) => Math.round(sum(times.filter(isIncluded), field))),
    ...['passed', 'failed', 'skipped'].map((field) => sum(checks.filter(isIncluded), field)),
  ]);
}

function printErrors(label, { stage, path, command, errors }) {
  for (const error of errors) console.log(`${label}: ${stage}: ${path ?? command}: ${error}`);
}

function sum(items, field) {
  return items.reduce((all, item) => all + item[field], 0);
}

function printRow(name, cells) {
  console.log(name.padEnd(14) + cells.map((cell) => String(cell).padStart(9)).join(''));
}
