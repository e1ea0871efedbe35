# The primary, for clients that want to avoid forwarding through a replica. After a promotion, name the new primary
# in this file and apply the overlay. The next `kubectl apply` would undo a `kubectl patch`.
apiVersion: v1
kind: Service
metadata:
  name: tidegate-primary
spec:
  selector:
    app.kubernetes.io/name: tidegate
    statefulset.kubernetes.io/pod-name: tidegate-0
  ports:
    - name: client
      port: 8080
      targetPort: client
