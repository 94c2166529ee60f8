import { isCertificateRejected } from '../../lib/tls/describe-tls-failure.ts';

/** The part of undici's interface that `fetch` uses, in all of its versions. */
interface Dispatching {
  readonly isMockActive?: boolean | undefined;
  dispatch(options: object, handler: Handler): boolean;
  close(): Promise<void>;
}

/** `fetch` has `onError(error)` up to undici 7, and `onResponseError(controller, error)` from then on. */
type Handler = Partial<Record<'onError' | 'onResponseError', (...values: unknown[]) => void>>;

/**
 * Applies a configured CA although the global dispatcher was replaced. That one may be the application's mock or proxy, so
 * it gets the requests until it rejects a certificate. From then on, they use a pool that has the CA.
 */
export class VerifyingDispatcher implements Dispatching {
  readonly #shared: Dispatching;
  readonly #options: { readonly connect: object };
  #pool: Promise<Dispatching> | undefined;

  constructor(shared: Dispatching, options: { readonly connect: object }) {
    this.#shared = shared;
    this.#options = options;
  }

  /** A mock gets every request, and `fetch` passes it the body as it was given. */
  get isMockActive(): boolean {
    return this.#shared.isMockActive === true;
  }

  dispatch(options: object, handler: Handler): boolean {
    const method = handler.onResponseError === undefined ? 'onError' : 'onResponseError';
    const sendAgain = (): boolean => {
      (this.#pool ??= this.#createPool())
        .then((own) => own.dispatch(options, handler))
        .catch((error: unknown) => handler[method]?.(...(method === 'onError' ? [] : [undefined]), error));
      return true;
    };
    if (this.#pool !== undefined && !this.isMockActive) return sendAgain();
    const watching = Object.create(handler) as Handler;
    watching[method] = (...values) => {
      const error = values.at(-1);
      // Other failures of a TLS 1.3 handshake may arrive after the request's body was read.
      if (error instanceof Error && isCertificateRejected(error)) sendAgain();
      else handler[method]?.apply(watching, values);
    };
    return this.#shared.dispatch(options, watching);
  }

  async close(): Promise<void> {
    await (await this.#pool)?.close();
  }

  async #createPool(): Promise<Dispatching> {
    const { Agent, EnvHttpProxyAgent } = await import('undici');
    return usesEnvironmentProxy()
      ? new EnvHttpProxyAgent({ ...this.#options, requestTls: this.#options.connect })
      : new Agent(this.#options);
  }
}

function usesEnvironmentProxy(): boolean {
  const flags = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  return process.env['NODE_USE_ENV_PROXY'] === '1' || flags.includes('--use-env-proxy');
}
