/** The part of undici's interface that `fetch` uses. */
interface Dispatching {
  dispatch(options: object, handler: Handler): boolean;
  close(): Promise<void>;
}

type Handler = Partial<Record<'onResponseError', (...values: unknown[]) => void>>;

/**
 * A pool with a configured CA, for a process whose global dispatcher was replaced, and so may trust other CAs. It loads
 * undici at its first request.
 */
export class CustomCaDispatcher implements Dispatching {
  readonly #options: { readonly connect: object };
  #pool: Promise<Dispatching> | undefined;

  constructor(options: { readonly connect: object }) {
    this.#options = options;
  }

  dispatch(options: object, handler: Handler): boolean {
    (this.#pool ??= this.#createPool())
      .then((pool) => pool.dispatch(options, handler))
      .catch((error: unknown) => handler.onResponseError?.(undefined, error));
    return true;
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
