import type { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { errorMessage, StoreError } from '../base/errors.ts';
import { DAY_MS } from '../base/time-units.ts';
import { timestampText } from '../text/timestamp.ts';
import { expiresSoon, hostsOf, problemOfDates, purposesOf, subjectOf } from './certificate-problem.ts';
import type { LoadedTls } from './load-tls.ts';
import { ReloadingTls } from './reloading-tls.ts';

/** Paths of a certificate and its private key, in PEM format. */
export interface CertificateFiles {
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

interface FileNames extends CertificateFiles {
  readonly ca?: string | undefined;
}

/** Delay in ms between attempts to read certificate files that were missing or invalid. */
const RETRY_MS = 1000;
/** Expiry warnings start at most this long before a certificate expires. */
const EXPIRY_WARNING_MS = 14 * DAY_MS;

const NO_CA: LoadedTls['authorities'] = [];

/** A certificate loaded from files, or the reason why it is not loaded yet. */
interface WatchedCertificate {
  readonly files: FileNames;
  tls: ReloadingTls | undefined;
  problem: string | undefined;
}

/**
 * A server's certificates, selected by host name (SNI). Each host gets the certificate that names it; the first
 * certificate is the default. Files may change, appear or be missing while the server runs.
 */
export class HostCertificates {
  readonly #onError: (message: string) => void;
  readonly #listeners = new Set<() => void>();
  readonly #retry: NodeJS.Timeout;
  #watched: readonly WatchedCertificate[] = [];
  /** Previously configured certificates. They stay in use while any newly configured one is missing or invalid. */
  #former: readonly WatchedCertificate[] = [];
  #clientCa: WatchedCertificate | undefined;
  /** Certificates that do not come from files. */
  #others: readonly LoadedTls[] = [];
  #byHost: ReadonlyMap<string, LoadedTls> = new Map();
  #options: ReadonlyMap<LoadedTls, SecureContextOptions> = new Map();
  #default: LoadedTls | undefined;
  #hasBegun = true;

  /** @param onError - called with a sentence for each new error in the files */
  constructor(onError: (message: string) => void = () => undefined) {
    this.#onError = onError;
    this.#retry = setInterval(() => this.#openMissing(), RETRY_MS).unref();
  }

  /** Default certificate, for clients that send an unknown host name or none. Undefined while there is no certificate. */
  get default(): SecureContextOptions | undefined {
    return this.#default && this.#options.get(this.#default);
  }

  /** CAs that may sign client certificates. If there are any, clients are asked for a certificate (mTLS). */
  get authorities(): LoadedTls['authorities'] {
    return this.#clientCa?.tls?.authorities ?? NO_CA;
  }

  /** Errors in the files, and reasons why clients would reject a certificate. */
  get problems(): readonly string[] {
    return this.#all.flatMap(
      ({ files, tls, problem }) => problem ?? tls?.reloadError ?? warningFor(tls?.certificate, files) ?? [],
    );
  }

  /** The certificates, each with a host name such as `*.example.org`. */
  get served(): readonly (readonly [host: string, certificate: X509Certificate])[] {
    return [...this.#byHost].flatMap(([host, { certificate }]) =>
      certificate ? [[host, certificate] as const] : [],
    );
  }

  /** A warning about the first certificate in use that will expire. Undefined if none expires soon. */
  get expiryWarning(): string | undefined {
    const used = [
      ...new Set([...this.#byHost.values(), ...(this.#default === undefined ? [] : [this.#default])]),
    ];
    const [next] = used
      .flatMap(({ certificate }) => certificate ?? [])
      .filter((each) => expiresSoon(each, EXPIRY_WARNING_MS) && Date.now() < Date.parse(each.validTo))
      .toSorted((one, other) => Date.parse(one.validTo) - Date.parse(other.validTo));
    if (next === undefined) return undefined;
    const hosts = hostsOf(next).join(', ') || subjectOf(next);
    return `The certificate for ${hosts} expires on ${timestampText(Date.parse(next.validTo))} UTC`;
  }

  /** Whether any certificate covers the host, by name or by wildcard. */
  names(host: string): boolean {
    return this.#named(host) !== undefined;
  }

  /**
   * Loads and watches files that must exist at startup.
   *
   * @throws StoreError CONFIG_INVALID if a file is missing or invalid
   */
  begin(files: readonly CertificateFiles[], clientCa?: string): void {
    this.#hasBegun = false;
    this.follow(files, clientCa);
    this.#hasBegun = true;
    const problem = this.#all.find((each) => each.problem !== undefined)?.problem;
    if (problem === undefined) return;
    this.close();
    throw new StoreError('CONFIG_INVALID', problem);
  }

  /**
   * Replaces the set of watched files. Files that were already watched keep their current certificates. While any new
   * file is missing or invalid, the previous certificates stay in use, so that no host loses HTTPS.
   *
   * @param clientCa - file with the client CAs; if given, clients are asked for a certificate
   */
  follow(files: readonly CertificateFiles[], clientCa?: string): void {
    const before = [...this.#all, ...this.#former];
    const find = ({ ca, cert, key }: FileNames): WatchedCertificate =>
      before.find(({ files: known }) => known.ca === ca && known.cert === cert && known.key === key) ?? {
        files: { ca, cert, key },
        tls: undefined,
        problem: undefined,
      };
    this.#watched = files.map(find);
    this.#clientCa = clientCa === undefined ? undefined : find({ ca: clientCa });
    const left = before.filter((each) => !this.#all.includes(each));
    for (const { files: names, tls } of left) if (names.ca !== undefined) tls?.close();
    this.#former = left.filter((each) => each.files.ca === undefined && each.tls !== undefined);
    this.#openMissing();
    this.#rebuildIndex();
  }

  /** Sets the certificates that do not come from files. They have lower priority than certificates from files. */
  use(certificates: readonly LoadedTls[]): void {
    this.#others = certificates;
    this.#rebuildIndex();
  }

  /** Returns the certificate for the host name that a client sent (SNI). Pass an empty string if it sent none. */
  find(host: string): SecureContextOptions | undefined {
    const tls = this.#named(host) ?? this.#default;
    return tls && this.#options.get(tls);
  }

  /** Calls `listener` after each change of a certificate. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  close(): void {
    clearInterval(this.#retry);
    for (const { tls } of [...this.#all, ...this.#former]) tls?.close();
  }

  #named(host: string): LoadedTls | undefined {
    // Some clients keep the trailing dot of a fully qualified name.
    const name = host.toLowerCase().replace(/\.$/, '');
    const own = this.#byHost.get(name);
    if (expiryOf(own) > Date.now()) return own;
    // A wildcard matches one label of a name (RFC 9525, section 6.3).
    return this.#byHost.get(name.replace(/^[^.]+/, '*')) ?? own;
  }

  get #all(): readonly WatchedCertificate[] {
    return this.#clientCa === undefined ? this.#watched : [...this.#watched, this.#clientCa];
  }

  #withClientCa({ options }: LoadedTls): SecureContextOptions {
    const { ca } = this.#clientCa?.tls?.options ?? {};
    return ca === undefined ? options : { ...options, ca };
  }

  #openMissing(): void {
    const missing = this.#all.filter(({ tls }) => tls === undefined);
    for (const each of missing) {
      try {
        each.tls = new ReloadingTls(each.files, { onFault: this.#onError });
        each.problem = undefined;
        each.tls.onChange(() => this.#rebuildIndex());
        const warning = warningFor(each.tls.certificate, each.files);
        if (warning !== undefined) this.#onError(warning);
      } catch (error) {
        const problem = errorMessage(error);
        if (problem !== each.problem && this.#hasBegun) this.#onError(problem);
        each.problem = problem;
      }
    }
    if (this.#watched.every(({ tls }) => tls !== undefined)) {
      for (const { tls } of this.#former) tls?.close();
      this.#former = [];
    }
    if (missing.some(({ tls }) => tls !== undefined)) this.#rebuildIndex();
  }

  #rebuildIndex(): void {
    const all = [...[...this.#watched, ...this.#former].flatMap(({ tls }) => tls ?? []), ...this.#others];
    const byHost = new Map<string, LoadedTls>();
    for (const each of all)
      for (const host of each.certificate === undefined ? [] : hostsOf(each.certificate))
        if (expiryOf(each) > expiryOf(byHost.get(host.toLowerCase()))) byHost.set(host.toLowerCase(), each);
    this.#byHost = byHost;
    this.#options = new Map(all.map((tls) => [tls, { ...this.#withClientCa(tls) }]));
    this.#default = all[0];
    for (const listener of this.#listeners) listener();
  }
}

/** Returns why clients would reject a certificate. The server still uses the certificate, since it has no other. */
function warningFor(certificate: X509Certificate | undefined, { cert }: FileNames): string | undefined {
  if (certificate === undefined) return undefined;
  const isForServers = purposesOf(certificate).includes('server');
  const problem = problemOfDates(certificate) ?? (isForServers ? undefined : 'is not valid for a server');
  return problem && `The certificate in ${cert} ${problem}`;
}

/** Returns a certificate's expiry time. Callers compare these to pick the last to expire among a host's certificates. */
function expiryOf(tls: LoadedTls | undefined): number {
  return Date.parse(tls?.certificate?.validTo ?? '') || 0;
}
