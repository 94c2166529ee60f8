import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { PROGRAM, startNode } from '../../../cli/run-cli.ts';
import { clusterPort } from '../../../support/worker-ports.ts';
import { Project } from '../project.ts';

const POWERSHELL = '/opt/kvorum-emulators/powershell';
const DIRECTORY = "ann's $cluster";

/** PowerShell runs on Linux here, so only the wording of the hints is that of Windows. */
const WINDOWS_HINTS = `Object.defineProperty(process, 'platform', {
  get: () => (String(new Error().stack).includes('forShell') ? 'win32' : 'linux'),
});`;

test('the hints after a start run in PowerShell', async () => {
  const project = new Project({ 'hints.cjs': WINDOWS_HINTS });
  const cwd = project.path;
  onTestFinished(async () => {
    await project.start('cluster stop --dir', DIRECTORY).ended;
  });
  const words = `cluster start --shop --detach --port ${clusterPort()} --dir`.split(' ');
  const { stderr } = await startNode(['--require', './hints.cjs', PROGRAM, ...words, DIRECTORY], { cwd })
    .ended;
  const hints = stderr
    .match(/^ {2}\S.*/gm)!
    .map((line) => line.replace(/watch .*/, '$& --from-rev 1 --limit 1'))
    .map((line) => line.replace('npx kvorum', `node '${PROGRAM}'`));
  const strict = ["$ErrorActionPreference = 'Stop'", '$PSNativeCommandUseErrorActionPreference = $true'];
  writeFileSync(join(cwd, 'hints.ps1'), [...strict, ...hints].join('\n'));
  const env = {
    ...process.env,
    DOTNET_ROOT: `${POWERSHELL}/lib/dotnet`,
    HOME: cwd,
    XDG_CONFIG_HOME: cwd,
    KVORUM_TIMEOUT: '60s',
    POWERSHELL_TELEMETRY_OPTOUT: '1',
    POWERSHELL_UPDATECHECK: 'Off',
  };
  const { stdout } = await promisify(execFile)(`${POWERSHELL}/bin/pwsh`, ['hints.ps1'], { cwd, env });
  expect(stdout).toMatch(/paid[^]*PUT greeting rev=\d+ hi/);
});
