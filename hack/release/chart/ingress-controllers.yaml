# The annotations that each value of gateway.ingress.controller adds to the Ingress and to the gateway's Service.
# ingressWithTLS and serviceWithTLS are added too if the gateway itself serves HTTPS.
nginx:
  ingress:
    # The defaults refuse a body over 1 MiB, and store each upload before they pass it on.
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-buffering: "off"
    # The default ends a preview's WebSocket after 60 seconds of silence.
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
  ingressWithTLS:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
traefik:
  serviceWithTLS:
    traefik.ingress.kubernetes.io/service.serversscheme: https
gke:
  service:
    # Without a network endpoint group, the Service would have to be a NodePort.
    cloud.google.com/neg: '{"ingress": true}'
    cloud.google.com/backend-config: '{"ports": {"8080": "sandbox-gateway"}}'
  serviceWithTLS:
    cloud.google.com/app-protocols: '{"mcp": "HTTPS"}'
alb:
  ingress:
    # The default target type needs a NodePort, and the default listener has no TLS.
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/listen-ports: '[{"HTTPS": 443}]'
    # This must stay below the gateway's own idle timeout, or a request may meet a connection that is being closed.
    alb.ingress.kubernetes.io/load-balancer-attributes: idle_timeout.timeout_seconds=600
  ingressWithTLS:
    alb.ingress.kubernetes.io/backend-protocol: HTTPS
    alb.ingress.kubernetes.io/healthcheck-protocol: HTTPS
