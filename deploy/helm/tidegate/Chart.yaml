apiVersion: v2
name: tidegate
description: A replicated SQL database with automatic failover, TLS, tokens and continuous backup
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
