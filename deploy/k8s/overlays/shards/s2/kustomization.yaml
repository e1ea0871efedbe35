# Another trio, with its own StatefulSet, Services and disruption budget.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../trio
labels:
  - pairs: {tidegate-shard: s2}
configMapGenerator:
  - name: tidegate-s2
    files: [tidegate.toml]
patches:
  - patch: |
      {$patch: delete, apiVersion: v1, kind: ConfigMap, metadata: {name: tidegate}}
replacements:
  # Appends the shard to all names. `nameSuffix` would also redirect the references of the first shard.
  - source: {kind: StatefulSet, fieldPath: metadata.labels.tidegate-shard}
    targets:
      - select: {}
        reject: [{kind: ConfigMap}]
        fieldPaths: [metadata.name, "metadata.labels.[app.kubernetes.io/name]"]
        options: {delimiter: "-", index: 99}
      - select: {kind: StatefulSet}
        fieldPaths: [spec.serviceName, "spec.template.spec.volumes.[name=config].configMap.name"]
        options: {delimiter: "-", index: 99}
  # Its pods are labelled with its name. The Service `tidegate` must not select them: until `shard add`, they have a
  # database `default` of their own.
  - source: {kind: StatefulSet, fieldPath: metadata.name}
    targets:
      - select: {kind: StatefulSet}
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/name]
          - spec.template.metadata.labels.[app.kubernetes.io/name]
          - spec.template.spec.topologySpreadConstraints.0.labelSelector.matchLabels.[app.kubernetes.io/name]
          - spec.template.spec.topologySpreadConstraints.1.labelSelector.matchLabels.[app.kubernetes.io/name]
      - select: {kind: Service}
        fieldPaths:
          - spec.selector.[app.kubernetes.io/name]
      - select: {kind: ServiceMonitor}
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/name]
      - select: {kind: PodDisruptionBudget}
        fieldPaths:
          - spec.selector.matchLabels.[app.kubernetes.io/name]
      - select: {kind: NetworkPolicy}
        fieldPaths:
          - spec.podSelector.matchLabels.[app.kubernetes.io/name]
          - spec.ingress.0.from.0.podSelector.matchLabels.[app.kubernetes.io/name]
          - spec.egress.0.to.0.podSelector.matchLabels.[app.kubernetes.io/name]
