import { betterAuth, type BetterAuthOptions } from 'better-auth';

export interface Reply {
  readonly status: number;
  readonly text: string;
  readonly cookie: string;
}

const BASE_URL = 'http://127.0.0.1';

/** Returns a function that calls the handler of a new better-auth, without a socket. With a body, it sends a POST. */
export function senderOf(
  options: BetterAuthOptions,
): (path: string, body?: object, cookie?: string) => Promise<Reply> {
  const auth = betterAuth({
    baseURL: BASE_URL,
    secret: 'a secret of at least thirty-two characters',
    logger: { disabled: true },
    telemetry: { enabled: false },
    ...options,
    emailAndPassword: {
      enabled: true,
      // The default hash takes a tenth of a second.
      password: {
        hash: (text) => Promise.resolve(text),
        verify: ({ hash, password }) => Promise.resolve(hash === password),
      },
      ...options.emailAndPassword,
    },
  });
  return async (path, body, cookie = '') => {
    const headers = {
      'content-type': 'application/json',
      'x-forwarded-for': '127.0.0.1',
      origin: BASE_URL,
      cookie,
    };
    const init = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await auth.handler(new Request(`${BASE_URL}/api/auth/${path}`, { headers, ...init }));
    const cookies = response.headers.getSetCookie().map((line) => line.split(';')[0]);
    return { status: response.status, text: await response.text(), cookie: cookies.join('; ') };
  };
}

/** Blanks the IDs, tokens and times of a response. */
export function withoutGenerated(text: string): string {
  return text.replaceAll(/"(id|userId|token|\w+At)":"[^"]+"/g, '"$1":""');
}
