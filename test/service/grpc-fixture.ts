import {
  type ServiceClientConstructor,
  credentials,
  makeClientConstructor,
  Metadata,
  Server,
  ServerCredentials,
  type ServiceDefinition,
  type ServiceError,
  status,
  type handleBidiStreamingCall,
  type handleUnaryCall,
} from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';

const text = {
  serialize: (value: string) => Buffer.from(value),
  deserialize: (bytes: Buffer) => bytes.toString(),
};
const method = (name: string, streams: object): object => ({
  path: `/echo.Echo/${name}`,
  requestStream: false,
  responseStream: false,
  requestSerialize: text.serialize,
  requestDeserialize: text.deserialize,
  responseSerialize: text.serialize,
  responseDeserialize: text.deserialize,
  ...streams,
});
const ECHO = {
  say: method('Say', {}),
  talk: method('Talk', { requestStream: true, responseStream: true }),
  missing: method('Missing', {}),
} as unknown as ServiceDefinition;

const talk: handleBidiStreamingCall<string, string> = (call) => {
  if (call.metadata.get('x-who').includes('intruder')) {
    call.emit('error', { code: status.PERMISSION_DENIED, details: 'no' });
    return;
  }
  call.on('data', (word: string) => call.write(word.toUpperCase()));
  call.on('end', () => call.end());
};

/** Starts an instance of a gRPC service, and returns its address. */
export async function startEcho(
  name: string,
  own: ServerCredentials = ServerCredentials.createInsecure(),
): Promise<{ readonly url: string; readonly server: Server }> {
  const server = new Server();
  const say: handleUnaryCall<string, string> = ({ request, metadata }, done) => {
    if (request === 'fail') done({ code: status.ALREADY_EXISTS, details: 'zu spät' });
    else if (request === 'late') setTimeout(() => done(null, request), 200);
    else if (request !== 'wait') done(null, `${name} ${request} ${String(metadata.get('x-who'))}`);
  };
  const { missing: _, ...served } = ECHO;
  server.addService(served, { say, talk });
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', own, (error, bound) => (error === null ? resolve(bound) : reject(error))),
  );
  onTestFinished(() => server.forceShutdown());
  return { url: `http://127.0.0.1:${port}`, server };
}

type ServiceClient = InstanceType<ServiceClientConstructor>;
type Say = (
  request: string,
  options?: { readonly deadline?: number; readonly metadata?: Metadata },
) => Promise<string>;

/** Returns a client for the service behind a gateway. */
export function clientOf(url: string): {
  readonly client: ServiceClient;
  readonly ask: (name: string) => Say;
} {
  const Echo = makeClientConstructor(ECHO, 'Echo');
  const client = new Echo(new URL(url).host, credentials.createInsecure());
  onTestFinished(() => client.close());
  const ask =
    (name: string): Say =>
    (request, { deadline = Date.now() + 30_000, metadata = new Metadata() } = {}) =>
      new Promise((resolve, reject) =>
        client[name]?.(request, metadata, { deadline }, (error: ServiceError | null, response: string) =>
          error === null ? resolve(response) : reject(error),
        ),
      );
  return { client, ask };
}
