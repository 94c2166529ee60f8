import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Gateway, serveGateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import { LiveSettings } from '../../../../src/apps/gateway/settings/live-settings.ts';
import { createAuthority, issueCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { ALLOW_ALL } from '../../../apps/gateway/allow-all.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type Instance, startCrashing, startEcho, type StartInstance, startWeb } from './instances.ts';

/** Number of instances that each service has at any time. */
const INSTANCES = 3;

/** The instances of a service. The oldest is replaced each time they have sent a certain number of responses. */
class Fleet {
  readonly #start: StartInstance;
  readonly #responsesPerChange: number;
  readonly #onChange: () => Promise<unknown>;
  #instances: readonly Instance[] = [];
  #responses = 0;
  #replacing: Promise<void> | undefined;
  /** Number of instances that were replaced. */
  replaced = 0;

  constructor(start: StartInstance, responsesPerChange: number, onChange: () => Promise<unknown>) {
    this.#start = start;
    this.#responsesPerChange = responsesPerChange;
    this.#onChange = onChange;
  }

  get urls(): readonly string[] {
    return this.#instances.map(({ url }) => url);
  }

  async open(): Promise<this> {
    const onResponse = (): void => {
      if (++this.#responses < this.#responsesPerChange) return;
      this.#replacing ??= this.#replace(onResponse).then(() => {
        this.#replacing = undefined;
        this.#responses = 0;
      });
    };
    this.#instances = await Promise.all(Array.from({ length: INSTANCES }, () => this.#start(onResponse)));
    return this;
  }

  async close(): Promise<void> {
    await this.#replacing;
    await Promise.all(this.#instances.map((instance) => instance.end()));
  }

  async #replace(onResponse: () => void): Promise<void> {
    const next = await this.#start(onResponse);
    const [oldest, ...others] = this.#instances;
    this.#instances = [...others, next];
    // The gateway learns of a crash only from its failed requests.
    if (this.#start === startCrashing) await oldest?.end();
    await this.#onChange();
    if (this.#start !== startCrashing) await oldest?.end();
    this.replaced++;
  }
}

/** A gateway for HTTP and HTTPS on one port, in front of services whose instances are constantly replaced. */
export class ChangingServices implements AsyncDisposable {
  /** Directory for the files of the tests. */
  readonly directory: string = temporaryDirectory();
  /** File with the CA of the gateway's certificate. */
  readonly ca: string = join(this.directory, 'ca.pem');
  readonly #publish = (): Promise<boolean> => this.#settings.replace(++this.#revision, this.#document);
  readonly web: Fleet = new Fleet(startWeb, 20, this.#publish);
  /** A service whose instances are killed. There are more responses between two crashes than requests in flight. */
  readonly crashing: Fleet = new Fleet(startCrashing, 500, this.#publish);
  readonly echo: Fleet = new Fleet(startEcho, 20, this.#publish);
  readonly #settings = new LiveSettings({ shop: false }, { isFile: true }, () => undefined);
  #revision = 0;
  #gateway: Gateway | undefined;

  static async open(): Promise<ChangingServices> {
    const services = new ChangingServices();
    const { directory, ca } = services;
    const authority = createAuthority({ name: 'Test CA' });
    const issued = issueCertificate(authority, { hosts: ['127.0.0.1'] });
    const certificate = { cert: join(directory, 'gateway.pem'), key: join(directory, 'gateway-key.pem') };
    writeFileSync(ca, authority.cert);
    writeFileSync(certificate.cert, issued.cert);
    writeFileSync(certificate.key, issued.key);
    await Promise.all(services.#fleets.map((fleet) => fleet.open()));
    await services.#publish();
    const limits = { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000 };
    const settings = services.#settings;
    services.#gateway = await serveGateway({
      guard: ALLOW_ALL,
      settings,
      signals: false,
      certificate,
      limits,
    });
    return services;
  }

  /** Host and port of the gateway. */
  get host(): string {
    return new URL(this.#gateway?.url ?? '').host;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#gateway?.close();
    await Promise.all(this.#fleets.map((fleet) => fleet.close()));
  }

  get #fleets(): readonly Fleet[] {
    return [this.web, this.crashing, this.echo];
  }

  get #document(): GatewaySettings {
    return {
      shop: false,
      https: { redirect: false },
      routes: [
        { path: '/web/*', to: 'web' },
        { path: '/crashing/*', to: 'crashing' },
        { path: '/echo.Echo/*', to: 'echo' },
      ],
      services: {
        web: { urls: this.web.urls },
        crashing: { urls: this.crashing.urls },
        echo: { urls: this.echo.urls, protocol: 'grpc' },
      },
    };
  }
}
