$patch: delete
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: sandbox-apiserver-selfsigned, namespace: sandbox-system}
---
$patch: delete
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: sandbox-apiserver-ca, namespace: sandbox-system}
---
$patch: delete
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: sandbox-apiserver-ca, namespace: sandbox-system}
---
$patch: delete
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: sandbox-apiserver, namespace: sandbox-system}
