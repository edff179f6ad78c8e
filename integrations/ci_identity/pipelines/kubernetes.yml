# Fails unless the image is approved. Can be used as an Argo CD PreSync hook.
apiVersion: batch/v1
kind: Job
metadata:
  generateName: gatehouse-verify-
  annotations: {argocd.argoproj.io/hook: PreSync, argocd.argoproj.io/hook-delete-policy: HookSucceeded}
spec:
  backoffLimit: 2
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: gatehouse-verify
      containers:
        - name: verify
          image: python:3.14
          command: [sh, -ec]
          args:
            - |
              curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o /tmp/gatehouse
              python3 /tmp/gatehouse verify "$IMAGE" --environment production
          env:
            - {name: GATEHOUSE_URL, value: "https://gatehouse.example.com"}
            - {name: GATEHOUSE_PROJECT, value: payments}
            - {name: GATEHOUSE_ID_TOKEN_FILE, value: /token/gatehouse}
            - {name: IMAGE, value: "registry.example.com/payments-api@sha256:…"}
          volumeMounts: [{name: token, mountPath: /token, readOnly: true}]
      volumes:
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: gatehouse, audience: "https://gatehouse.example.com", expirationSeconds: 600}
