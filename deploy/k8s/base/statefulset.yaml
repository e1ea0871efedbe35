# The pod's name is the node id. The name and the volume both outlive the pod.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidegate
spec:
  serviceName: tidegate-peers
  # Start all pods at once: after a failover any of them may be the primary, and a replica that had to be ready
  # before its primary starts would wait forever. Rolling updates still replace one pod at a time, and wait
  # until it is ready.
  podManagementPolicy: Parallel
  # Time for load balancers to notice a restarted node before the next one stops.
  minReadySeconds: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: tidegate
  template:
    spec:
      automountServiceAccountToken: false
      # Service links would add variables that also begin with TIDEGATE_.
      enableServiceLinks: false
      # The wait of `drain`, the daemon's 20 s (node.shutdown_budget), and a margin.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Keep the pods on different machines, and in different zones, where possible.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: &pods
            matchLabels:
              app.kubernetes.io/name: tidegate
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: *pods
      containers:
        - name: tidegate
          image: tidegate
          args: [serve, --config, /etc/tidegate/tidegate.toml]
          ports:
            - name: client
              containerPort: 8080
            - name: peer
              containerPort: 9070
            - name: health
              containerPort: 7071
          # Crash recovery of a large database is slow: allow half an hour before a restart.
          startupProbe:
            httpGet:
              path: /startupz
              port: health
            periodSeconds: 1
            failureThreshold: 1800
          # Independent of other nodes and of lag, so a network partition restarts nothing.
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz?service
              port: health
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # Report not ready, and keep serving until load balancers have noticed.
              exec:
                command: [tidegate, drain, --wait, 5s]
          # The node sizes its caches and threads from these limits. No CPU limit: throttling causes replication
          # lag.
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/tidegate
            - name: config
              mountPath: /etc/tidegate
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: tidegate
        # Large sorts and joins spill here. No size limit, because Kubernetes evicts a pod that exceeds it;
        # sql.statement_timeout bounds the use.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
