import type { X509Certificate } from 'node:crypto';
import { present } from '../../lib/base/assert.ts';
import { DAY_MS } from '../../lib/base/time-units.ts';
import {
  type CertificateExpectation,
  certificateProblem,
  chainOf,
  expiresSoon,
  problemOfDates,
  problemOfPurpose,
} from '../../lib/tls/certificate-problem.ts';
import type { LoadedTls } from '../../lib/tls/load-tls.ts';
import { readCertificates } from '../../lib/tls/read-pem.ts';
import type { Alarm } from '../../wire/client-frames.ts';
import type { TlsSettings } from './tls-settings.ts';

/** An alarm starts at most this long before the node's certificate expires. */
const EXPIRY_WARNING_MS = 30 * DAY_MS;
/** The same for a CA. It is long, since a new CA must reach all nodes and clients. */
const CA_EXPIRY_WARNING_MS = 90 * DAY_MS;
const NEW_CA =
  'create a new one with `npx kvorum cert ca`, and trust both until all certificates are renewed';

/** Verifies a node's own certificate as its peers do: with its intermediate CAs, and both as a server's and as a client's. */
export class CertificateAlarms {
  readonly #certificate: X509Certificate;
  readonly #expectation: CertificateExpectation;
  readonly #chain: readonly X509Certificate[];
  readonly #advice: string;
  /** Whether the last verification succeeded. Only a date can then change the result. */
  #isVerified = false;

  constructor({ options, authorities }: LoadedTls, { cert, renews = false }: TlsSettings) {
    const [certificate, ...intermediates] = readCertificates(options.cert ?? '', cert);
    this.#certificate = present(certificate, 'a node with TLS has a certificate');
    this.#expectation = { authorities, intermediates };
    this.#chain = chainOf(this.#certificate, this.#expectation);
    this.#advice = renews
      ? 'it is renewed once a node with the CA key responds (`--ca-key`)'
      : `replace ${cert} and its key; the node needs no restart`;
  }

  get current(): readonly Alarm[] {
    const [issuer] = this.#chain
      .filter((each) => expiresSoon(each, CA_EXPIRY_WARNING_MS))
      .toSorted((one, other) => endOf(one) - endOf(other));
    const alarms = issuer === undefined ? [] : [this.#authorityAlarm(issuer)];
    const own = this.#certificate;
    // Warn about the certificate's own expiry only if its CA expires later: a renewed certificate cannot outlive its CA.
    const isLate =
      expiresSoon(own, EXPIRY_WARNING_MS) && (issuer === undefined || endOf(own) < endOf(issuer));
    const problem = this.#verify() ?? (isLate ? `expires on ${endDateOf(own)}` : undefined);
    if (problem === undefined) return alarms;
    const message = `the certificate of this node ${problem}: ${this.#advice}`;
    return [...alarms, { code: 'CERTIFICATE_REFUSED', kind: 'certificate', message }];
  }

  #verify(): string | undefined {
    const own = this.#certificate;
    if (this.#isVerified && ![own, ...this.#chain].some((each) => problemOfDates(each))) return undefined;
    const restriction = this.#chain
      .map((each) => problemOfDates(each) ?? problemOfUsages(each))
      .find(Boolean);
    const problem =
      certificateProblem(own, this.#expectation) ??
      problemOfUsages(own) ??
      (restriction && `was signed by a CA that ${restriction}`);
    this.#isVerified = problem === undefined;
    return problem;
  }

  #authorityAlarm(issuer: X509Certificate): Alarm {
    const isTrusted = this.#expectation.authorities.includes(issuer);
    const next = isTrusted
      ? NEW_CA
      : "it is an intermediate CA, so renew it, and then the nodes' certificates";
    const message = `the CA of the cluster ends on ${endDateOf(issuer)}: ${next}`;
    return { code: 'CERTIFICATE_REFUSED', kind: 'ca-expiry', message };
  }
}

function problemOfUsages(certificate: X509Certificate): string | undefined {
  return problemOfPurpose(certificate, 'server') ?? problemOfPurpose(certificate, 'client');
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

function endDateOf(certificate: X509Certificate): string {
  return new Date(endOf(certificate)).toISOString().slice(0, 10);
}
