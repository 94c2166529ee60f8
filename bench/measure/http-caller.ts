import { Agent, request } from 'node:http';

type Headers = Readonly<Record<string, string>>;

/** Sends requests over keep-alive connections, as services do. */
export class HttpCaller {
  readonly #url: string;
  readonly #agent: Agent;

  constructor(url: string, connectionsMax: number) {
    this.#url = url;
    this.#agent = new Agent({ keepAlive: true, maxSockets: connectionsMax });
  }

  /** Posts JSON and returns the response body. Throws if the status is not a success. */
  post(path: string, body: unknown, headers: Headers = {}): Promise<string> {
    const text = JSON.stringify(body);
    const described = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) };
    return this.#send('POST', path, { ...described, ...headers }, text);
  }

  /** Returns the response body of a GET. Throws if the status is not a success. */
  get(path: string, headers: Headers = {}): Promise<string> {
    return this.#send('GET', path, headers);
  }

  close(): void {
    this.#agent.destroy();
  }

  #send(
    method: string,
    path: string,
    headers: Readonly<Record<string, string | number>>,
    text?: string,
  ): Promise<string> {
    return new Promise((resolve, reject) => {
      const sent = request(`${this.#url}${path}`, { agent: this.#agent, method, headers }, (response) => {
        let responseBody = '';
        response.setEncoding('utf8');
        response.on('data', (part: string) => {
          responseBody += part;
        });
        response.on('error', reject);
        response.on('end', () => {
          const { statusCode = 0 } = response;
          if (statusCode < 300) resolve(responseBody);
          else reject(new Error(`${method} ${path} got status ${statusCode}: ${responseBody}`));
        });
      });
      sent.on('error', reject);
      sent.end(text);
    });
  }
}
