import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Client } from '../../client/client.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { hasOwnHost } from '../../service/server/has-own-host.ts';
import { CallerGuard, isEnforcedByDenial, type TrustedNetworkOptions } from '../shared/caller-guard.ts';
import type { Vouching } from '../shared/caller-pool.ts';
import { Refusal } from '../shared/refusal.ts';
import type { DashboardLimits } from './dashboard-limits.ts';
import type { GatewayGuide } from './sources/gateway-guide.ts';
import { ClusterView } from './view/cluster-view.ts';

/** A viewer's credentials. Without any, the cluster treats the viewer as `anonymous`. */
export type ViewerAccess =
  | { readonly anonymous: true }
  | { readonly user: string; readonly password: string }
  | { readonly token: string };

export interface ViewersOptions extends TrustedNetworkOptions {
  /** Connects with a viewer's credentials and no others. */
  readonly connect: (access: ViewerAccess, vouching?: Vouching) => Client;
  readonly guide: GatewayGuide;
  /** Host names at which browsers may open it while authentication is off, besides `localhost` and IP addresses. */
  readonly names?: readonly string[] | undefined;
}

/** The `ClusterView` that all pages with the same credentials share. */
interface OpenView {
  readonly view: ClusterView;
  /** Number of browser pages that are attached to the view. */
  pages: number;
  /** Closes the view once it has had no page for `idleMs`. */
  timer: NodeJS.Timeout | undefined;
}

interface CachedLogin {
  /** Resolves if the nodes accept the credentials, and otherwise rejects with a `Refusal`. */
  readonly accepted: Promise<void>;
  readonly untilMs: number;
}

/** Time in ms for which the authentication mode and login results are cached. */
const CACHE_TTL_MS = 5_000;
const CACHED_LOGINS_MAX = 1_000;

/**
 * Authenticates viewers, and gives each user a separate `ClusterView`. The dashboard has no permissions of its own: the
 * nodes authorize every request with the viewer's credentials.
 */
export class Viewers {
  readonly #connect: ViewersOptions['connect'];
  readonly #limits: DashboardLimits;
  readonly #guide: GatewayGuide;
  readonly #hosts: Pick<ViewersOptions, 'trustedNetwork' | 'names'>;
  readonly #guard: CallerGuard;
  readonly #views = new Map<string, OpenView>();
  readonly #logins = new Map<string, CachedLogin>();
  /** Resolves once the guard has the latest mode. */
  #modeUpdate: Promise<void> = Promise.resolve();
  #modeUntilMs = 0;

  constructor({ connect, guide, trustedNetwork, names }: ViewersOptions, limits: DashboardLimits) {
    this.#hosts = { trustedNetwork, names };
    this.#guard = new CallerGuard({ trustedNetwork });
    this.#guide = guide;
    this.#connect = connect;
    this.#limits = limits;
  }

  /**
   * Authenticates a request, and returns the credentials with which the dashboard acts for its viewer.
   *
   * @throws Refusal
   */
  async admit(request: IncomingMessage): Promise<ViewerAccess> {
    if (!(await this.checkOrigin(request))) return { anonymous: true };
    const access = accessIn(request.headers.authorization);
    if (access === undefined) throw new Refusal(401, 'Log in with the name and password of a cluster user.');
    // An open view verifies its credentials with each poll, so they need no check here until the cluster has refused
    // them. Skipping the check keeps the viewer logged in while the cluster is unavailable.
    const open = this.#views.get(keyOf(access));
    if (open === undefined || open.view.wasRefused) await this.#check(access);
    return access;
  }

  /**
   * Checks that a request may be served from where it comes, and returns whether it needs a login.
   *
   * @throws Refusal
   */
  async checkOrigin(request: IncomingMessage): Promise<boolean> {
    await this.#updateMode();
    const { isEnforced } = this.#guard;
    const isAdmitted = this.#guard.admit(request) === undefined;
    if (isAdmitted && isEnforced === true) return true;
    if (isAdmitted && hasOwnHost(request, this.#hosts)) return false;
    if (isEnforced === undefined)
      throw new Refusal(503, 'No node responds, so the dashboard cannot check a login now. Try again later.');
    if (this.#hosts.trustedNetwork === true)
      throw new Refusal(
        403,
        'The dashboard does not know this host name. Open it at an IP address, or start `npx kvorum dashboard` with --allow-host NAME.',
      );
    throw new Refusal(
      403,
      'While authentication is off, the dashboard serves only browsers on its own host, at localhost. ' +
        'Enable authentication, or start it with --trusted-network and open it at an IP address.',
    );
  }

  /**
   * Attaches one more page to the viewer's `ClusterView`, opening the view if needed. The caller must call `leave` once.
   *
   * @throws Refusal if too many pages or views are open
   */
  enter(access: ViewerAccess): { readonly view: ClusterView; readonly leave: () => void } {
    const { viewsMax, pagesMax, idleMs } = this.#limits;
    const key = keyOf(access);
    const pages = [...this.#views.values()].reduce((sum, each) => sum + each.pages, 0);
    if (pages >= pagesMax || (!this.#views.has(key) && this.#views.size >= viewsMax))
      throw new Refusal(503, 'Too many dashboard pages are open. Close some.');
    const open = this.#views.get(key) ?? this.#open(key, access);
    clearTimeout(open.timer);
    open.pages++;
    const leave = (): void => {
      if (--open.pages > 0 || open.view.isClosed) return;
      open.timer = setTimeout(() => this.#drop(key, open), idleMs);
    };
    return { view: open.view, leave };
  }

  async close(): Promise<void> {
    const open = [...this.#views.values()];
    this.#views.clear();
    for (const { timer } of open) clearTimeout(timer);
    await Promise.all(open.map(({ view }) => view.close()));
  }

  /**
   * Opens a view with its own client. If another cluster replaces this one (disaster recovery or restore from backup),
   * the view is dropped; its pages then reconnect automatically and get a new view and client.
   */
  #open(key: string, access: ViewerAccess): OpenView {
    // A viewer is anonymous only while authentication is off.
    const client = this.#connect(access, { isVouchedFor: 'anonymous' in access });
    const open: OpenView = {
      view: new ClusterView(client, this.#limits, this.#guide),
      pages: 0,
      timer: undefined,
    };
    this.#views.set(key, open);
    // If the cluster refuses this view later, `admit` must verify the login again, and not reuse a cached success.
    this.#logins.delete(key);
    void client.replaced.then(() => this.#drop(key, open));
    return open;
  }

  #drop(key: string, open: OpenView): void {
    clearTimeout(open.timer);
    if (this.#views.get(key) === open) this.#views.delete(key);
    void open.view.close();
  }

  /** Asks for the mode on demand, so that a dashboard without viewers costs the nodes nothing. */
  #updateMode(): Promise<void> {
    if (performance.now() >= this.#modeUntilMs) {
      this.#modeUntilMs = performance.now() + CACHE_TTL_MS;
      this.#modeUpdate = this.#fetchAuthMode().then((isEnforced) => {
        // The last known mode applies while no node responds.
        if (isEnforced !== undefined) this.#guard.update({ isEnforced });
      });
    }
    return this.#modeUpdate;
  }

  async #fetchAuthMode(): Promise<boolean | undefined> {
    await using client = this.#connect({ anonymous: true });
    try {
      const call = { consistency: 'stale', timeoutMs: this.#limits.responseTimeoutMs } as const;
      return (await client.auth.mode(call)) === 'on';
    } catch (error) {
      return error instanceof StoreError ? isEnforcedByDenial(error) : undefined;
    }
  }

  /**
   * Verifies credentials. The result is cached, so that the nodes hash the password once rather than for every file
   * that a page loads.
   *
   * @throws Refusal if the nodes reject the credentials
   */
  #check(access: ViewerAccess): Promise<void> {
    const key = keyOf(access);
    const cached = this.#logins.get(key);
    if (cached !== undefined && performance.now() < cached.untilMs) return cached.accepted;
    if (this.#logins.size >= CACHED_LOGINS_MAX) this.#logins.clear();
    const accepted = this.#logIn(access);
    this.#logins.set(key, { accepted, untilMs: performance.now() + CACHE_TTL_MS });
    return accepted;
  }

  async #logIn(access: ViewerAccess): Promise<void> {
    await using client = this.#connect(access);
    try {
      await client.auth.mode({ consistency: 'stale' });
    } catch (error) {
      const { code, message } =
        error instanceof StoreError ? error : new StoreError('UNREACHABLE', String(error));
      if (code === 'DENIED') throw new Refusal(401, `The cluster refuses this login: ${message}.`);
      throw new Refusal(503, `The cluster cannot check the login now: ${message}.`);
    }
  }
}

/** Parses Bearer or Basic credentials. Returns undefined if the header is missing or malformed. */
function accessIn(authorization = ''): ViewerAccess | undefined {
  const [, scheme = '', text = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? [];
  if (scheme.toLowerCase() === 'bearer') return /^[\x21-\x7e]+$/.test(text) ? { token: text } : undefined;
  if (scheme.toLowerCase() !== 'basic') return undefined;
  const [, user = '', password = ''] = /^([^:]+):(.+)$/s.exec(Buffer.from(text, 'base64').toString()) ?? [];
  return user === '' ? undefined : { user, password };
}

/**
 * Returns the cache key of credentials. It covers the password, so a user's name alone never reaches that user's view.
 */
function keyOf(access: ViewerAccess): string {
  return hash('sha256', JSON.stringify(access), 'base64');
}
