import type { Server } from 'node:http';
import { CertificateRevocations } from '../../../client/auth/certificate-revocations.ts';
import type { Client } from '../../../client/client.ts';
import type { Revocation } from '../../../core/machine/store/auth/auth-types.ts';
import { errorMessage } from '../../../lib/base/errors.ts';
import type { Metric } from '../../../lib/metrics/metrics-text.ts';
import { type CertificateFiles, HostCertificates } from '../../../lib/tls/host-certificates.ts';
import { acceptTls, type TlsPortOptions } from '../../../lib/tls/tls-port.ts';
import { readCacheFile, writeCacheFile } from '../cache-file.ts';
import type { SettingsSource } from '../settings-source.ts';
import { AcmeRenewer } from './acme/acme-renewer.ts';

export interface CertificateOptions {
  /** Store client. Without it, services need static addresses and certificates must come from files. */
  readonly client?: Client | undefined;
  readonly settings: SettingsSource;
  /** Default certificate, for hosts that no configured certificate covers. */
  readonly certificate?: CertificateFiles | undefined;
  /** File that caches the store's certificates, so that the gateway can start without the store. */
  readonly keepCertificates?: string;
  /** File that caches the revocations of client certificates, for the same reason. */
  readonly keepRevocations?: string;
  /** Interval in ms between polls of the store's certificates. */
  readonly pollIntervalMs?: number;
  /** Called with the reason why a certificate is missing or unusable. The previous one stays in use. */
  readonly onCertificateFault?: (message: string) => void;
}

/** A gateway's certificates: the operator's default, the files named in the configuration, and those obtained by ACME. */
export class GatewayCertificates {
  /** All certificates of the gateway, by host. */
  readonly hosts: HostCertificates;
  /** Revocation checks of client certificates. Undefined without a store. */
  readonly #revocations: CertificateRevocations | undefined;
  readonly #restored: Promise<void>;
  readonly #settings: SettingsSource;
  readonly #acme: AcmeRenewer | undefined;

  /**
   * @throws StoreError CONFIG_INVALID if the default certificate is missing or invalid; other certificates may appear later
   */
  constructor(options: CertificateOptions) {
    const { client, settings, certificate, onCertificateFault: onFault = () => undefined } = options;
    this.#settings = settings;
    this.hosts = new HostCertificates(onFault);
    const local = certificate === undefined ? [] : [certificate];
    this.hosts.begin(local);
    const { keepRevocations: file } = options;
    const onList = async (list: readonly Revocation[]): Promise<void> => {
      if (file === undefined) return;
      await writeCacheFile(file, list).catch((error: unknown) =>
        onFault(`the revocations of client certificates were not saved: ${errorMessage(error)}`),
      );
    };
    this.#revocations = client && new CertificateRevocations(client, { onProblem: onFault, onList });
    this.#restored = this.#restoreRevocations(file);
    const follow = (): void => {
      const { certificates = [], clientCa } = settings.table.https ?? {};
      this.hosts.follow([...local, ...certificates], clientCa);
      if (clientCa !== undefined) this.#revocations?.start();
    };
    follow();
    if (this.#missingCertificateProblem !== undefined) onFault(this.#missingCertificateProblem);
    settings.onChange(follow);
    if (client === undefined) return;
    const { keepCertificates: keep, pollIntervalMs } = options;
    this.#acme = new AcmeRenewer({
      client,
      settings,
      certificates: this.hosts,
      keep,
      pollIntervalMs,
      onFault,
    });
  }

  async #restoreRevocations(file: string | undefined): Promise<void> {
    const saved = file === undefined ? undefined : await readCacheFile(file);
    if (Array.isArray(saved) && saved.every(Array.isArray))
      this.#revocations?.restore(saved as unknown as Revocation[]);
  }

  /** Makes a server accept HTTPS with these certificates. */
  accept(server: Server, options: TlsPortOptions): void {
    acceptTls(server, this.hosts, { ...options, onCertificate: this.#revocations?.track });
  }

  /** Resolves when the existing certificates are usable. */
  get ready(): Promise<void> {
    return this.#restored.then(() => this.#acme?.ready);
  }

  /** Whether the gateway can serve HTTPS. */
  get hasAny(): boolean {
    return this.hosts.default !== undefined;
  }

  /** Whether a host has HTTPS, is still awaiting its certificate, or has only plain HTTP. */
  httpsOf(host: string): 'ready' | 'awaited' | 'none' {
    if (this.#settings.table.https?.acme?.hosts.includes(host) === true)
      return this.hasAny && this.hosts.names(host) ? 'ready' : 'awaited';
    if (this.hasAny) return 'ready';
    return this.#missingCertificateProblem === undefined ? 'none' : 'awaited';
  }

  /** Metrics with the certificates' validity periods, for alerting. */
  get metrics(): readonly Metric[] {
    const { served } = this.hosts;
    return [
      {
        kind: 'gauge',
        name: 'kvorum_gateway_certificate_start_seconds',
        help: "Time from which a host's certificate is valid, in seconds since 1970.",
        samples: served.map(([host, { validFrom }]) => ({
          labels: { host },
          value: Date.parse(validFrom) / 1_000,
        })),
      },
      {
        kind: 'gauge',
        name: 'kvorum_gateway_certificate_end_seconds',
        help: "Expiry time of a host's certificate, in seconds since 1970.",
        samples: served.map(([host, { validTo }]) => ({
          labels: { host },
          value: Date.parse(validTo) / 1_000,
        })),
      },
    ];
  }

  /** Registry metadata that warns operators of a certificate that expires soon. */
  get expiryMetadata(): Readonly<Record<string, string>> {
    const { expiryWarning: ending } = this.hosts;
    return ending === undefined ? {} : { ending };
  }

  /** Problem text for the case that certificate files are configured but none is usable; otherwise undefined. */
  get #missingCertificateProblem(): string | undefined {
    const { certificates = [], redirects } = this.#settings.table.https ?? {};
    if (certificates.length === 0 || this.hasAny) return undefined;
    return `No configured certificate is usable: callers get ${redirects ? '503' : 'plain HTTP'}, and HTTPS starts once the files are valid`;
  }

  get problems(): readonly string[] {
    return [
      ...this.hosts.problems,
      ...(this.#missingCertificateProblem === undefined ? [] : [this.#missingCertificateProblem]),
      ...(this.#acme?.problems ?? []),
    ];
  }

  /** Returns the response to an ACME challenge; undefined if the token is unknown. */
  async challengeResponseFor(token: string): Promise<string | undefined> {
    return this.#acme?.challengeResponseFor(token);
  }

  close(): void {
    this.#acme?.close();
    this.#revocations?.close();
    this.hosts.close();
  }
}
