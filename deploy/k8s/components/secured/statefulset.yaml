apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidegate
spec:
  template:
    spec:
      containers:
        - name: tidegate
          # These override tidegate.toml. A renewed Secret is reloaded without a restart.
          env:
            - name: TIDEGATE_INSECURE_LISTEN
              value: "false"
            - name: TIDEGATE_TLS_PEER_CERT
              value: /secrets/peer/tls.crt
            - name: TIDEGATE_TLS_PEER_KEY
              value: /secrets/peer/tls.key
            - name: TIDEGATE_TLS_PEER_CA
              value: /secrets/peer/ca.crt
            - name: TIDEGATE_TLS_CLIENT_CERT
              value: /secrets/client/tls.crt
            - name: TIDEGATE_TLS_CLIENT_KEY
              value: /secrets/client/tls.key
            - name: TIDEGATE_TOKENS_FILE
              value: /secrets/tokens/tokens
          volumeMounts:
            - name: peer
              mountPath: /secrets/peer
            - name: client
              mountPath: /secrets/client
            - name: tokens
              mountPath: /secrets/tokens
      volumes:
        - name: peer
          secret:
            secretName: tidegate-peer
            defaultMode: 0440
        - name: client
          secret:
            secretName: tidegate-client
            defaultMode: 0440
        - name: tokens
          secret:
            secretName: tidegate-tokens
            defaultMode: 0440
