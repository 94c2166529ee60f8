import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type Command, Option } from 'commander';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { readSecret } from '../../../../src/lib/files/read-secret.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { context } from '../../../context.ts';
import { EXIT, EXIT_MEANINGS, exitStatusHelp } from '../../../output/exit-status.ts';
import { addExamples } from '../../../output/help-page.ts';
import { print, printJson } from '../../../output/output.ts';

const HELP = `The exit status is 1 if the certificate would be rejected.

${exitStatusHelp(EXIT_MEANINGS)}`;

interface ShowFlags {
  readonly ca?: string;
  readonly key?: string;
  readonly host?: string;
  readonly as?: 'server' | 'client';
  readonly json?: boolean;
}

/** Adds `kvorum cert show`, which describes a certificate and explains why it would be rejected. */
export function addShowCertCommand(parent: Command): void {
  addExamples(
    parent
      .command('show')
      .description('Show a certificate, and why it would be rejected')
      .argument('<file>', 'file with one or more certificates')
      .option('--ca <file>', 'check that one of these CAs has signed it')
      .option('--key <file>', 'check that this private key matches it')
      .option('--host <host>', 'check that it is valid for this host name or IP address')
      .addOption(
        new Option('--as <end>', 'check that it is valid for this use').choices(['server', 'client']),
      )
      .option('--json'),
    [
      'npx kvorum cert show node-1.pem',
      'npx kvorum cert show shop.pem --ca ca.pem --key shop-key.pem --host shop.example.org',
    ],
    HELP,
  ).action(async (file: string, flags: ShowFlags) => {
    await show(file, flags);
  });
}

async function show(file: string, flags: ShowFlags): Promise<void> {
  const { readCertificates } = await import('../../../../src/lib/tls/read-pem.ts');
  const certificates = readCertificates(await readFile(file), file);
  if (
    certificates.some(({ validFrom, validTo }) => Number.isNaN(Date.parse(validFrom) + Date.parse(validTo)))
  )
    throw new StoreError('CONFIG_INVALID', `${file} contains a certificate with a malformed validity period`);
  const problems = await problemsOf(certificates, flags);
  const infos = await Promise.all(certificates.map(certificateInfoOf));
  for (const [at, each] of infos.entries()) {
    const problem = problems[at];
    if (flags.json === true) printJson({ ...each, problem });
    else {
      if (at > 0) print('');
      for (const line of describe(each, problem, flags)) print(line);
    }
  }
  if (problems.some((problem) => problem !== undefined)) context().setExitStatus(EXIT.notFoundOrFalse);
}

/**
 * Returns the problem of each certificate, if any. The key, host and purpose are checked against the first certificate
 * only. The other certificates are treated as CAs.
 */
async function problemsOf(
  certificates: readonly X509Certificate[],
  { ca, key, host, as: purpose = host === undefined ? undefined : 'server' }: ShowFlags,
): Promise<readonly (string | undefined)[]> {
  const { readCertificates, readKey } = await import('../../../../src/lib/tls/read-pem.ts');
  const { certificateProblem } = await import('../../../../src/lib/tls/certificate-problem.ts');
  // Without `--ca`, every certificate in the file is trusted, and all other checks still apply.
  const authorities = ca === undefined ? certificates : readCertificates(await readFile(ca), ca);
  const privateKey = key === undefined ? undefined : readKey(await readSecret(key), key);
  return certificates.map((certificate, at) => {
    const expectation = { authorities, intermediates: certificates.slice(1) };
    if (at > 0) return certificateProblem(certificate, expectation);
    if (privateKey !== undefined && !certificate.checkPrivateKey(privateKey))
      return `does not fit the key in ${key}`;
    return certificateProblem(certificate, { ...expectation, ...withoutUndefined({ purpose, host }) });
  });
}

interface CertificateInfo {
  readonly holder: string;
  readonly hosts: readonly string[];
  readonly purposes: readonly string[];
  readonly issuer: string;
  readonly validFrom: string;
  readonly validTo: string;
  readonly sha256: string;
}

async function certificateInfoOf(certificate: X509Certificate): Promise<CertificateInfo> {
  const { describeIdentity, hostsOf, issuerOf, purposesOf, subjectOf } =
    await import('../../../../src/lib/tls/certificate-problem.ts');
  const { identityOf } = await import('../../../../src/lib/tls/identity.ts');
  const identity = identityOf(certificate);
  return {
    holder: identity === undefined ? subjectOf(certificate) : describeIdentity(identity),
    hosts: hostsOf(certificate),
    purposes: certificate.ca ? ['CA'] : purposesOf(certificate),
    issuer: issuerOf(certificate),
    validFrom: new Date(certificate.validFrom).toISOString(),
    validTo: new Date(certificate.validTo).toISOString(),
    sha256: certificate.fingerprint256.replaceAll(':', '').toLowerCase(),
  };
}

function describe(info: CertificateInfo, problem: string | undefined, { ca }: ShowFlags): readonly string[] {
  const { holder, hosts, purposes, issuer, validFrom, validTo, sha256 } = info;
  const good = ca === undefined ? 'good, if its CA is trusted: add --ca to check it' : 'good';
  return [
    `holder     ${holder || '(no name)'}`,
    ...(hosts.length === 0 ? [] : [`hosts      ${hosts.join(', ')}`]),
    `use        ${purposes.join(', ')}`,
    `signed by  ${issuer || '(no name)'}`,
    `counts     from ${formatTimestamp(Date.parse(validFrom))} to ${formatTimestamp(Date.parse(validTo))}`,
    `SHA-256    ${sha256}`,
    `verdict    ${problem === undefined ? good : `refused: it ${problem}`}`,
  ];
}
