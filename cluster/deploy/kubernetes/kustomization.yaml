# Three nodes, two gateways and the shop: kubectl apply --kustomize cluster/deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [nodes.yaml, gateway.yaml, shop.yaml]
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
