# Three nodes, two gateways and the shop: kubectl apply --kustomize cluster/deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [nodes.yaml, gateway.yaml, shop.yaml]
secretGenerator:
  # Create these files with `npx kvorum cert`: see src/docs/operations/kubernetes.md.
  # With the key of the CA, each node issues its own certificate.
  - { name: kvorum-nodes, files: [ca.pem, ca-key.pem] }
  - { name: kvorum-gateway, files: [ca.pem, gateway.pem, gateway-key.pem] }
  - { name: kvorum-shop, files: [ca.pem, shop.pem, shop-key.pem] }
labels:
  - pairs: { app.kubernetes.io/part-of: kvorum }
replicas:
  # Scale here, since each apply undoes a `kubectl scale`. Before you scale down, remove the members.
  - { name: kvorum, count: 3 }
images:
  # Name the registry to which you have pushed the image.
  - name: kvorum
    newName: kvorum
    newTag: latest
