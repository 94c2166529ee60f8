apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: kvorum-shop }
  template:
    metadata:
      labels: { app.kubernetes.io/name: kvorum-shop, uses-kvorum: 'true' }
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: kvorum
          # The gateways find it in the registry, so it needs no service of Kubernetes.
          args: [kvorum, shop, serve, --port, '7450']
          env:
            - { name: KVORUM_ENDPOINTS, value: 'kvorum:7401' }
            - { name: KVORUM_CA, value: /etc/kvorum/ca.pem }
            - { name: KVORUM_CERT, value: /etc/kvorum/shop.pem }
            - { name: KVORUM_KEY, value: /etc/kvorum/shop-key.pem }
            # Applications with this key act as staff of the shop. Without the secret, there are none.
            - name: KVORUM_SHOP_KEY
              valueFrom: { secretKeyRef: { name: shop, key: key, optional: true } }
          ports:
            - { name: http, containerPort: 7450 }
          livenessProbe:
            httpGet: { path: /livez, port: http }
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: tls, mountPath: /etc/kvorum }
      volumes:
        - { name: data, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        - { name: tls, secret: { secretName: kvorum-shop, defaultMode: 0440 } }
