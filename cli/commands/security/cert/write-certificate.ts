/** Shared by the commands that issue certificates: flags, loading the CA, and writing files without overwriting any. */

import type { Command } from 'commander';
import { DAY_MS } from '../../../../src/lib/base/time-units.ts';
import type { CertificateRequest, KeyedCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import { context } from '../../../context.ts';
import { timeParser } from '../../../input/parsers.ts';
import { EXIT_MEANINGS, exitStatusHelp } from '../../../output/exit-status.ts';
import { addExamples } from '../../../output/help-page.ts';
import { print, printJson } from '../../../output/output.ts';

export interface CertFlags {
  readonly days: number;
  /** Base path of the output files, without `.pem` and `-key.pem`. */
  readonly out?: string;
  readonly json?: boolean;
}

export interface IssueFlags extends CertFlags {
  readonly ca: string;
  readonly caKey: string;
}

/** Paths of a new certificate and its key. */
export interface CertFiles {
  readonly cert: string;
  readonly key: string;
}

const DAYS_MAX = 36_500;

/** Adds a command that creates a certificate and its key. */
export function certCommand(
  parent: Command,
  name: string,
  summary: string,
  { examples, usualDays }: { readonly examples: readonly string[]; readonly usualDays: number },
): Command {
  const command = parent
    .command(name)
    .description(summary)
    .option('--days <number>', 'days until it expires', parseDays, usualDays)
    .option(
      '--out <path>',
      'path of the new files, without .pem and -key.pem (default: the name, in the current directory)',
    )
    .option('--json');
  return addExamples(command, examples, exitStatusHelp(EXIT_MEANINGS));
}

/** Adds a command that issues a CA-signed certificate. */
export function issueCommand(
  parent: Command,
  name: string,
  summary: string,
  examples: readonly string[],
): Command {
  return certCommand(parent, name, summary, { examples, usualDays: 365 })
    .option('--ca <file>', 'certificate of the CA', 'ca.pem')
    .option('--ca-key <file>', 'key of the CA', 'ca-key.pem');
}

/** Writes a certificate signed by the CA that the flags name. On failure, reports the error and returns undefined. */
export function issueFrom(flags: IssueFlags, name: string, request: CertificateRequest): Promise<CertFiles> {
  return writeCertificate(flags, name, async () => {
    const { issueCertificate } = await import('../../../../src/lib/x509/issue-certificate.ts');
    const authority = { cert: await readAuthority(flags.ca), key: await readAuthority(flags.caKey) };
    return issueCertificate(authority, { ...request, days: flags.days });
  });
}

/** Writes the certificate and key from `make`, and prints the file names. */
export async function writeCertificate(
  { out, json = false }: CertFlags,
  name: string,
  make: () => Promise<KeyedCertificate>,
): Promise<CertFiles> {
  const { writeNewFiles } = await import('../../../../src/lib/files/new-files.ts');
  const path = out ?? fileName(name);
  const files = { cert: `${path}.pem`, key: `${path}-key.pem` };
  const { cert, key } = await make();
  const pair = [
    { path: files.key, text: key, mode: 0o600 },
    { path: files.cert, text: cert, mode: 0o644 },
  ];
  await writeNewFiles(pair, JSON.stringify(context().args));
  if (json) printJson(files);
  else for (const file of [files.cert, files.key]) print(file);
  return files;
}

async function readAuthority(file: string): Promise<Uint8Array> {
  const { readPemFile } = await import('../../../../src/lib/tls/pem-file.ts');
  const advice = 'Name it with --ca or --ca-key. `npx kvorum cert ca` creates a new CA.';
  return readPemFile(file, { what: 'A CA file', advice });
}

/** Sanitizes a name for use as a file name, replacing characters that allow path traversal or are special to a shell. */
function fileName(name: string): string {
  return name.replace(/[^\p{L}\p{N}._@-]+/gu, '_').replace(/^[.-]/, '_');
}

/** Parses a number of days, or a duration such as `2w`. */
function parseDays(text: string): number {
  return timeParser({ plain: 'd', min: DAY_MS, max: DAYS_MAX * DAY_MS })(text) / DAY_MS;
}
