# Judgehosts create namespaces, mounts and cgroups, so this namespace allows privileged pods. Do not
# run other workloads in it.
apiVersion: v1
kind: Namespace
metadata:
  name: gavel
  labels:
    pod-security.kubernetes.io/enforce: privileged
