/** Limits of registry requests. REGISTRY_INSTANCES_MAX is in `../limits.ts`, since it affects command results. */

/** Longest name of a service. */
export const NAME_LENGTH_MAX = 128;
/** Longest address of an instance. */
export const ADDRESS_LENGTH_MAX = 255;
/** Maximum number of tags per instance. */
export const TAGS_MAX = 64;
/** Maximum tag length, enough for a reverse proxy's routing rule. */
export const TAG_LENGTH_MAX = 1_024;
/** Maximum number of metadata fields per instance. */
export const META_FIELDS_MAX = 64;
/** Longest name of a metadata field. */
export const META_NAME_LENGTH_MAX = 128;
/** Longest value of a metadata field. */
export const META_VALUE_LENGTH_MAX = 512;
/** Longest `hostId` of an instance. */
export const HOST_ID_LENGTH_MAX = 512;
/** Longest `hostNote` of an instance. */
export const HOST_NOTE_LENGTH_MAX = 65_536;
/** Maximum number of health checks per instance. */
export const CHECKS_MAX = 32;
/** Longest name of a health check. */
export const CHECK_NAME_LENGTH_MAX = 512;
/** Number of trailing characters of a health check's output that are stored. */
export const CHECK_OUTPUT_LENGTH_MAX = 4_096;
/** Highest weight of an instance. */
export const WEIGHT_MAX = 65_535;
/** Minimum TTL of an instance. */
export const INSTANCE_TTL_MIN_MS = 1_000;
/** Maximum TTL of an instance. */
export const INSTANCE_TTL_MAX_MS = 86_400_000;
/** Default TTL of an instance. */
export const INSTANCE_TTL_DEFAULT_MS = 15_000;
/** Minimum of `deregisterAfterMs`. */
export const DEREGISTER_AFTER_MIN_MS = 1_000;
/** Maximum of `deregisterAfterMs`. */
export const DEREGISTER_AFTER_MAX_MS = 604_800_000;
/** Default of `deregisterAfterMs`. */
export const DEREGISTER_AFTER_DEFAULT_MS = 60_000;
/** Maximum number of services or instances in one query result. */
export const LOOKUP_LIMIT_MAX = 1_000;
