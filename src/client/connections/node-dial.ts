import type { StoreError } from '../../lib/base/errors.ts';
import type { WelcomeFrame } from '../../wire/client-frames.ts';
import type { ClientSettings } from '../options.ts';
import { Link, type LinkHandler, type LinkRoute } from './link.ts';
import { isDeniedByNode } from './refused-client.ts';

/**
 * Receives the events of `NodeDial.link`, as if that were the only link. So `onDown` is called once the node's link has
 * closed, or all attempts have failed.
 */
export interface DialHandler extends Omit<LinkHandler, 'onOverdue' | 'onUnaccepted'> {
  /** Returns why the node that has responded is the wrong one. The attempt then fails with that error. */
  checkWelcome?(link: Link): StoreError | undefined;
  /** An attempt has failed with this error, or is unaccepted, and the dial continues. */
  onSetback?(error: StoreError | undefined): void;
}

export interface DialRoute extends LinkRoute {
  /** Asks for no relay if the endpoint fails. */
  readonly isDirect?: boolean;
}

/**
 * Reaches the node at an address. If that address was learned, and fails or accepts no connection within the hedging
 * delay, the dial also asks the configured endpoints for a relay. The first link that reaches the node is kept, and
 * the other attempts are closed.
 */
export class NodeDial {
  readonly #endpoint: string;
  readonly #settings: ClientSettings;
  readonly #handler: DialHandler;
  readonly #linkHandler: LinkHandler;
  readonly #route: LinkRoute;
  /** The pending attempts, or the link that has reached the node. */
  readonly #links = new Set<Link>();
  #link: Link;
  #mayRelay: boolean;
  #isUnreferenced = false;
  #failure: StoreError | undefined;

  constructor(
    endpoint: string,
    settings: ClientSettings,
    handler: DialHandler,
    { isDirect = false, ...route }: DialRoute,
  ) {
    this.#endpoint = endpoint;
    this.#settings = settings;
    this.#handler = handler;
    this.#route = route;
    this.#mayRelay = !isDirect && settings.table.reporterOf(endpoint) !== undefined;
    this.#linkHandler = {
      ...handler,
      onWelcome: (link, welcome) => this.#onWelcome(link, welcome),
      // Frames may follow a welcome in one message, even if the link was closed at that welcome.
      onFrames: (link, frames) => {
        if (this.#links.has(link)) handler.onFrames(link, frames);
      },
      onUnaccepted: (link) => {
        if (link === this.#link) this.#relay();
        handler.onSetback?.(undefined);
      },
      onDown: (link, error) => this.#onDown(link, error),
    };
    this.#link = this.#open(endpoint, route);
  }

  /** The direct link, unless a relayed one has reached the node first. */
  get link(): Link {
    return this.#link;
  }

  /**
   * Why the direct link has failed. A relay's denial takes precedence, since the user can act on it. That does not apply
   * to a status probe, which reports on the member itself: the denial may come from the relaying node.
   */
  get failure(): StoreError | undefined {
    return this.#failure;
  }

  /** Whether a firewall may have dropped all pending attempts. */
  get isUnaccepted(): boolean {
    return [...this.#links].every(({ isUnaccepted }) => isUnaccepted);
  }

  /** Repeats the attempts that have failed while others are pending. */
  retry(): void {
    if (this.#links.has(this.#link)) {
      if (this.#link.isUnaccepted) this.#relay();
    } else {
      this.#failure = undefined;
      this.#link = this.#open(this.#endpoint, this.#route);
    }
  }

  /** Lets the process exit despite this dial's present and future links. */
  unref(): void {
    this.#isUnreferenced = true;
    for (const link of this.#links) link.unref();
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#links, (link) => this.#release(link)));
  }

  #open(endpoint: string, route: LinkRoute): Link {
    const link = new Link(endpoint, this.#settings, this.#linkHandler, route);
    if (this.#isUnreferenced) link.unref();
    this.#links.add(link);
    return link;
  }

  #release(link: Link): Promise<void> {
    this.#links.delete(link);
    return link.close();
  }

  /** Asks these endpoints for a relay, except those that have yet to respond. */
  #relay(endpoints: readonly string[] = this.#settings.table.configured): void {
    const { table } = this.#settings;
    const member = table.relaysTo(this.#endpoint)[0]?.member;
    // A saved login has addresses but no node ids, and a relay needs the id. So the client first connects to the
    // configured endpoints themselves, which report which member has the address.
    if (!this.#mayRelay || (member === undefined && !table.initial.includes(this.#endpoint))) return;
    const pending = Array.from(this.#links, ({ endpoint }) => endpoint);
    for (const endpoint of endpoints)
      if (!pending.includes(endpoint)) this.#open(endpoint, { ...this.#route, ...(member && { member }) });
  }

  #onWelcome(link: Link, welcome: WelcomeFrame): void {
    if (link !== this.#link && link.member === undefined) {
      void this.#release(link);
      if (this.#settings.table.relaysTo(this.#endpoint).length > 0) this.#relay([link.endpoint]);
      return this.#report(undefined);
    }
    const error = this.#handler.checkWelcome?.(link);
    if (error !== undefined) return this.#onDown(link, error);
    this.#link = link;
    this.#failure = undefined;
    this.#mayRelay = false;
    for (const other of this.#links) if (other !== link) void this.#release(other);
    this.#handler.onWelcome(link, welcome);
  }

  #onDown(link: Link, error: StoreError): void {
    void this.#release(link);
    if (link === this.#link) this.#failure ??= error;
    else if (this.#route.purpose !== 'status' && isDeniedByNode(error)) this.#failure = error;
    // An unaccepted link has asked for its relays already. A node that denies the client also does so through a relay.
    if (link === this.#link && !link.isUnaccepted && error.code !== 'DENIED') this.#relay();
    this.#report(error);
  }

  #report(error: StoreError | undefined): void {
    if (this.#links.size === 0 && this.#failure !== undefined)
      this.#handler.onDown(this.#link, this.#failure);
    else this.#handler.onSetback?.(this.#failure ?? error);
  }
}
