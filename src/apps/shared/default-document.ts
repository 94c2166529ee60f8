/** The gateways' configuration until one is applied. Its routes reach only instances with `SHOP_MARK`. */
export const DEFAULT_DOCUMENT = '{"shop":true}';
