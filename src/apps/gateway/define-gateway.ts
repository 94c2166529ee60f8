import type { GatewaySettings } from '../../routing/gateway-settings.ts';

export type { PolicyName } from '../../http/balancing/policy.ts';
export type {
  AcmeSettings,
  CertificateSettings,
  ConsumerSettings,
  ExternalAccountSettings,
  FilterSettings,
  ForwardAuthSettings,
  GatewaySettings,
  HeaderSettings,
  HttpsSettings,
  IssuerSettings,
  PolicySettings,
  RewriteSettings,
  RouteSettings,
  SampleSettings,
  ServiceProtocol,
  ServiceSettings,
  ServiceTlsSettings,
} from '../../routing/gateway-settings.ts';

/** Returns a gateway configuration unchanged, so that editors know its types: `export default defineGateway({ … })`. */
export function defineGateway(settings: GatewaySettings): GatewaySettings {
  return settings;
}
