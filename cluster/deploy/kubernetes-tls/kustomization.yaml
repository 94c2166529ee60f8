# The same site with encrypted nodes. First make ca.pem and ca-key.pem in this directory: npx kvorum cert ca
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../kubernetes]
secretGenerator:
  # With the key of the CA, each node makes its certificate itself.
  - name: kvorum-nodes
    files: [ca.pem, ca-key.pem]
  - name: kvorum-clients
    files: [ca.pem]
patches:
  - target: { kind: StatefulSet, name: kvorum }
    patch: |-
      - { op: add, path: /spec/template/spec/volumes/-, value: { name: tls, secret: { secretName: kvorum-nodes, defaultMode: 0440 } } }
      - { op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: { name: tls, mountPath: /etc/kvorum } }
      - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: KVORUM_TLS_CA, value: /etc/kvorum/ca.pem } }
      - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: KVORUM_CA_KEY, value: /etc/kvorum/ca-key.pem } }
      # For the commands that you run in the pod.
      - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: KVORUM_CA, value: /etc/kvorum/ca.pem } }
      - { op: add, path: /spec/template/spec/containers/0/startupProbe/httpGet/scheme, value: HTTPS }
      - { op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS }
      - { op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS }
  - target: { kind: Deployment }
    patch: |-
      - { op: add, path: /spec/template/spec/volumes/-, value: { name: tls, secret: { secretName: kvorum-clients } } }
      - { op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: { name: tls, mountPath: /etc/kvorum } }
      - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: KVORUM_CA, value: /etc/kvorum/ca.pem } }
