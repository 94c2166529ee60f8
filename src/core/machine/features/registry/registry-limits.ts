/** Limits of registry requests. REGISTRY_INSTANCES_MAX is in `../limits.ts`, since it affects command results. */

export const NAME_LENGTH_MAX = 128;
export const ADDRESS_LENGTH_MAX = 255;
export const TAGS_MAX = 64;
/** Maximum tag length, enough for a reverse proxy's routing rule. Before cluster version 11, the maximum was 128. */
export const TAG_LENGTH_MAX = 1_024;
export const META_FIELDS_MAX = 64;
export const META_NAME_LENGTH_MAX = 128;
export const META_VALUE_LENGTH_MAX = 512;
export const HOST_ID_LENGTH_MAX = 512;
export const HOST_NOTE_LENGTH_MAX = 65_536;
export const CHECKS_MAX = 32;
export const CHECK_NAME_LENGTH_MAX = 512;
/** Number of trailing characters of a health check's output that are stored. */
export const CHECK_OUTPUT_LENGTH_MAX = 4_096;
export const WEIGHT_MAX = 65_535;
export const INSTANCE_TTL_MIN_MS = 1_000;
export const INSTANCE_TTL_MAX_MS = 86_400_000;
export const INSTANCE_TTL_DEFAULT_MS = 15_000;
export const DEREGISTER_AFTER_MIN_MS = 1_000;
export const DEREGISTER_AFTER_MAX_MS = 604_800_000;
export const DEREGISTER_AFTER_DEFAULT_MS = 60_000;
/** Maximum number of services or instances in one query result. */
export const LOOKUP_LIMIT_MAX = 1_000;
