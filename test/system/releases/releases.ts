import { IS_THOROUGH } from '../../support/cases.ts';
import {
  PROTOCOL_2,
  PROTOCOL_6,
  PROTOCOL_11,
  PROTOCOL_12,
  PROTOCOL_13,
  PROTOCOL_14,
  PROTOCOL_15,
  PROTOCOL_16,
  PROTOCOL_17,
  PROTOCOL_18,
  PROTOCOL_19,
  PROTOCOL_20,
  PROTOCOL_21,
  PROTOCOL_22,
  PROTOCOL_23,
} from '../../support/protocols.ts';

/** A released commit that users may be running. */
export interface Release {
  readonly commit: string;
  readonly number: string;
  /** Latest protocol version that the release supports. */
  readonly protocol: number;
}

/**
 * All releases, oldest first. For each new release, add it here, raise the version in package.json, and save data that
 * it has stored (see store-data.ts).
 */
export const RELEASES: readonly Release[] = [
  { commit: '29fe4d5', number: '0.1.0', protocol: PROTOCOL_2 },
  { commit: '7bd9c86', number: '0.1.0', protocol: PROTOCOL_6 },
  { commit: '00bcaf52', number: '0.11.0', protocol: PROTOCOL_11 },
  { commit: '3517d66e', number: '0.12.0', protocol: PROTOCOL_12 },
  { commit: '159d9b45', number: '0.13.0', protocol: PROTOCOL_13 },
  { commit: '96b59f8d', number: '0.14.0', protocol: PROTOCOL_14 },
  { commit: '2b928a96', number: '0.15.0', protocol: PROTOCOL_15 },
  { commit: '62c0d778', number: '0.16.0', protocol: PROTOCOL_16 },
  { commit: '1ff93cfb', number: '0.17.0', protocol: PROTOCOL_17 },
  { commit: '8a3197f6', number: '0.18.0', protocol: PROTOCOL_18 },
  { commit: '7c8b181f', number: '0.19.0', protocol: PROTOCOL_19 },
  { commit: '07bda401', number: '0.20.0', protocol: PROTOCOL_19 },
  { commit: '02b9d67a', number: '0.21.0', protocol: PROTOCOL_20 },
  { commit: '5a7382eb5', number: '0.22.0', protocol: PROTOCOL_21 },
  { commit: '5b8bd1399', number: '0.23.0', protocol: PROTOCOL_22 },
  { commit: '65163e20e', number: '0.24.0', protocol: PROTOCOL_23 },
];

/** The releases that tests build and run: the last one, and under `--all` every one. */
export const TESTED_RELEASES: readonly Release[] = IS_THOROUGH ? RELEASES : RELEASES.slice(-1);
