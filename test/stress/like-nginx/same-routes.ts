import type { RouteSettings } from '../../../src/routing/gateway-settings.ts';

/** Routes of the gateway. */
export const ROUTES: readonly (RouteSettings & { readonly to: string })[] = [
  { path: '/*', to: 'rest' },
  { path: '/status', to: 'status' },
  { path: '/search/*', to: 'search' },
  { path: '/search/images/*', to: 'images' },
  { host: 'shop.example.com', path: '/*', to: 'shop' },
  { host: '*.example.com', path: '/api/*', to: 'api' },
];

const OF_ALL_HOSTS = `
    location / { proxy_pass http://kvorum-rest; }
    location = /status { proxy_pass http://kvorum-status; }
    location = /search { proxy_pass http://kvorum-search; }
    location /search/ { proxy_pass http://kvorum-search; }
    location = /search/images { proxy_pass http://kvorum-images; }
    location /search/images/ { proxy_pass http://kvorum-images; }`;

/**
 * Generates an nginx configuration with the same routes. The other directives make nginx modify requests as little as
 * possible.
 */
export function nginxSettings({ http2Port }: { readonly http2Port: number }): string {
  // This version of nginx cannot serve both protocols on one port without TLS.
  const listen = (words = ''): string => `listen 8080${words}; listen 127.0.0.1:${http2Port} http2${words};`;
  return `
events { worker_connections 4096; }
http {
  include kvorum.conf;
  proxy_http_version 1.1;
  proxy_set_header Connection $kvorum_connection;
  proxy_set_header Host $http_host;
  proxy_pass_header Server;
  proxy_pass_header Date;
  proxy_redirect off;
  proxy_buffering off;
  proxy_request_buffering off;
  client_max_body_size 0;
  large_client_header_buffers 8 64k;
  underscores_in_headers on;
  ignore_invalid_headers off;
  keepalive_requests 1000000000;
  keepalive_time 100d;
  server {
    ${listen(' default_server')}${OF_ALL_HOSTS}
  }
  server {
    ${listen()}
    server_name shop.example.com;
    location / { proxy_pass http://kvorum-shop; }
  }
  server {
    ${listen()}
    server_name *.example.com;${OF_ALL_HOSTS}
    location = /api { proxy_pass http://kvorum-api; }
    location /api/ { proxy_pass http://kvorum-api; }
  }
}
`;
}
