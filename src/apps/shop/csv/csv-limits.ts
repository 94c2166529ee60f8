/** Maximum file size for `kvorum shop product import`. All import limits are far above the size of a real product list. */

export const FILE_BYTES_MAX: number = 32 * 1024 * 1024;
/** Maximum number of rows below the header. */
export const ROWS_MAX = 200_000;
/** Maximum number of rows, from the top of the file, that are searched for the header. */
export const ROWS_TO_HEADER_MAX = 50;
/** Maximum number of errors that are shown. Further errors are only counted. */
export const ERRORS_SHOWN_MAX = 100;
/** Maximum number of products in the preview on a terminal. */
export const PREVIEW_ROWS_MAX = 40;
/** Maximum number of product writes in flight. */
export const WRITES_IN_FLIGHT_MAX = 64;
