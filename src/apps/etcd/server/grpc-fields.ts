import type { Socket } from 'node:net';
import { readGrpcTimeout } from '../../../http/grpc.ts';
import type { Fields } from '../../../http/message.ts';
import { PROXY_HEADERS } from '../../../lib/process/is-trusted-caller.ts';
import { GRPC_CODES, type EtcdError } from '../calls/etcd-error.ts';
import type { CallMetadata } from './running-call.ts';

/** The values parsed from a call's headers. */
export interface GrpcFields extends CallMetadata {
  readonly isGrpc: boolean;
  /** Compression of the messages; empty if there is none. */
  readonly encoding: string;
}

const TYPE = 'application/grpc';

/** Headers sent before the first response message. */
export const RESPONSE_FIELDS: Fields = Object.freeze(['content-type', TYPE, 'grpc-accept-encoding', 'gzip']);
/** Trailers of a successful call. */
export const SUCCESS_FIELDS: Fields = Object.freeze(['grpc-status', '0']);

export function readFields(fields: Fields, socket: Socket): GrpcFields {
  let isGrpc = false;
  let token = '';
  let timeoutMs: number | undefined;
  let wantsLeader = false;
  let encoding = '';
  const headers: Record<string, string> = {};
  for (let at = 0; at < fields.length; at += 2) {
    const value = fields[at + 1] ?? '';
    const name = fields[at] ?? '';
    switch (name) {
      case 'content-type':
        isGrpc = value === TYPE || value.startsWith(`${TYPE}+proto`);
        break;
      case 'token':
      case 'authorization':
        // etcd clients send the bare token, without a scheme.
        token = /^bearer /i.test(value) ? value.slice(7).trim() : value;
        break;
      case 'grpc-timeout':
        timeoutMs = readGrpcTimeout(value);
        break;
      case 'hasleader':
        wantsLeader = value === 'true';
        break;
      case 'grpc-encoding':
        encoding = value;
        break;
      default:
        if (PROXY_HEADERS.includes(name)) headers[name] = `${headers[name] ?? ''},${value}`;
    }
  }
  return { isGrpc, token, timeoutMs, wantsLeader, encoding, socket, headers };
}

/** Returns the trailers that reject a call. */
export function errorFields({ code, message }: EtcdError): Fields {
  // Percent-encode non-ASCII characters and `%`. `Buffer.from` replaces lone surrogates, on which `encodeURI` throws.
  const text = encodeURI(Buffer.from(message).toString());
  return ['grpc-status', String(GRPC_CODES[code]), 'grpc-message', text];
}
