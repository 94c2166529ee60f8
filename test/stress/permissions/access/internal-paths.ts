import { PAGE_PATH } from '../../../../src/apps/gateway/built-in-page.ts';
import { REPORT_PATH } from '../../../../src/service/gateway-views.ts';
import { REQUESTS_PATH } from '../../../../src/service/handled-request.ts';
import { METRICS_REPORT_PATH } from '../../../../src/service/self-reports.ts';

/** A path of each page that a gateway serves only on its metrics port. */
export const INTERNAL_PATHS: readonly string[] = [
  '/metrics',
  '/readyz?verbose',
  REPORT_PATH,
  METRICS_REPORT_PATH,
  REQUESTS_PATH,
  `${REQUESTS_PATH}/known`,
  `${PAGE_PATH}/`,
  `${PAGE_PATH}/page.js`,
  `${PAGE_PATH}/events?view=keys&key=private`,
];
