import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { errorMessage } from '../../lib/base/errors.ts';
import { problemOfDates, problemOfHost } from '../../lib/tls/certificate-problem.ts';
import { createKey } from '../../lib/tls/create-key.ts';
import { renewalOf } from '../../lib/tls/signing-request.ts';
import type { EventLog } from '../event-log.ts';
import { replaceNodeCertificate } from '../tls/issued-node-certificate.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import type { CertificateHandler } from './certificate-handler.ts';

export interface CertificateRenewerOptions {
  /** File with the node's certificate and key. */
  readonly file: string;
  readonly tls: Pick<NodeTls, 'reload' | 'authorities' | 'certificate'>;
  readonly handler: Pick<CertificateHandler, 'authority' | 'sign'>;
  readonly log: EventLog;
  /** Host at which this node is reached. A certificate that lacks it is renewed. */
  readonly host?: string;
}

/** Fraction of its lifetime after which a certificate is renewed. */
const RENEWED_SHARE = 2 / 3;
/** Jitter, as a fraction of the lifetime, so that certificates issued together are renewed at different times. */
const JITTER_SHARE = 0.05;
/** Interval at which the certificate is checked, and the maximum backoff after a failure. */
const POLL_INTERVAL_MS = 600_000;
const BACKOFF_MIN_MS = 1_000;
/** Maximum backoff while the certificate is invalid, since the other nodes then reject this node. */
const INVALID_BACKOFF_MAX_MS = 5_000;

/**
 * Automatic certificate renewal: long before this node's certificate expires, requests a new one for a new key from the
 * cluster.
 */
export class CertificateRenewer {
  readonly #options: CertificateRenewerOptions;
  readonly #share: number = RENEWED_SHARE - JITTER_SHARE * Math.random();
  #backoffMs: number = BACKOFF_MIN_MS;
  #timer: NodeJS.Timeout | undefined;
  readonly #clockWatch: NodeJS.Timeout;
  #isClosed = false;
  /** Whether the last renewed certificate still lacked this node's host, since its signer knows another address or cannot name the host. */
  #isNameless = false;

  constructor(options: CertificateRenewerOptions) {
    this.#options = options;
    this.#pollIn(0);
    this.#clockWatch = setInterval(() => this.#checkClock(), INVALID_BACKOFF_MAX_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    clearInterval(this.#clockWatch);
  }

  /** Starts the renewal check early if the certificate has become invalid, as after a clock change. */
  #checkClock(): void {
    const { certificate } = this.#options.tls;
    if (this.#timer === undefined || this.#backoffMs > BACKOFF_MIN_MS || certificate === undefined) return;
    if (problemOfDates(certificate) === undefined) return;
    clearTimeout(this.#timer);
    void this.#poll();
  }

  #pollIn(timeMs: number): void {
    if (!this.#isClosed) this.#timer = setTimeout(() => void this.#poll(), timeMs).unref();
  }

  async #poll(): Promise<void> {
    const { tls, log } = this.#options;
    this.#timer = undefined;
    const isOld = tls.certificate !== undefined && this.#isOld(tls.certificate);
    try {
      if (isOld || this.#lacksHost() || (await this.#hasNewAuthority())) await this.#renew();
      this.#backoffMs = BACKOFF_MIN_MS;
      this.#pollIn(POLL_INTERVAL_MS);
    } catch (error) {
      const message = errorMessage(error);
      const ends = tls.certificate?.validTo;
      if (isOld) log.warn('certificate not renewed', { message, ends });
      const isUseless = tls.certificate !== undefined && problemOfDates(tls.certificate) !== undefined;
      this.#backoffMs = Math.min(isUseless ? INVALID_BACKOFF_MAX_MS : POLL_INTERVAL_MS, 2 * this.#backoffMs);
      this.#pollIn(this.#backoffMs * (0.5 + Math.random()));
    }
  }

  /**
   * Whether renewal is due. Also true for a certificate that is not valid yet, because the clock was ahead when it was
   * issued.
   */
  #isOld({ validFrom, validTo }: X509Certificate): boolean {
    const fromMs = Date.parse(validFrom);
    const nowMs = Date.now();
    return nowMs < fromMs || nowMs >= fromMs + this.#share * (Date.parse(validTo) - fromMs);
  }

  #lacksHost(): boolean {
    const { tls, host } = this.#options;
    if (this.#isNameless || host === undefined || tls.certificate === undefined) return false;
    return problemOfHost(tls.certificate, host) !== undefined;
  }

  /** Whether the cluster now signs with a different CA, which this node also trusts. */
  async #hasNewAuthority(): Promise<boolean> {
    const { tls, handler } = this.#options;
    const authority = new X509Certificate((await handler.authority({ isNode: false })).ca);
    const isTrusted = tls.authorities.some((each) => each.fingerprint256 === authority.fingerprint256);
    return isTrusted && tls.certificate?.checkIssued(authority) === false;
  }

  async #renew(): Promise<void> {
    const { file, tls, handler } = this.#options;
    const former = await readFile(file, 'utf8');
    const { publicKey, key } = createKey();
    const request = renewalOf(new X509Certificate(former), former, publicKey);
    const { certificate } = await handler.sign(request, { isNode: false });
    if (this.#isClosed) return;
    await replaceNodeCertificate(file, { certificate, key });
    tls.reload();
    this.#isNameless = this.#lacksHost();
  }
}
