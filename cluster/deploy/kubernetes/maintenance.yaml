# An idle pod with the volume of a stopped node, for `kvorum recover` and `kvorum backup restore`.
# Add this file to `resources` in kustomization.yaml only for that: see src/docs/operations/kubernetes.md.
apiVersion: v1
kind: Pod
metadata:
  name: kvorum-maintenance
spec:
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: maintenance
      image: kvorum
      args: [sleep, infinity]
      resources:
        # As much as a node has.
        requests: { memory: 1Gi }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: data-kvorum-0 } }
    - { name: tmp, emptyDir: {} }
