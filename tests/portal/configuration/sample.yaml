schema: gatehouse.config/v1
roles:
  - slug: on-call
    title: On-call engineer
    permissions:
      - view_project
      - deploy_to_environment
teams:
  - slug: platform
    name: Platform
    members:
      - tom
clusters:
  - name: east
    server: https://east.example.com
    credentials: east.kubeconfig
policies:
  - name: standard
    title: Standard
    versions:
      - version: 1
        document:
          schema: gatehouse.policy/v1
          gates: []
          approvals:
            - name: engineering
              title: Engineering
              required: 1
              roles:
                - release-manager
      - version: 2
        document:
          schema: gatehouse.policy/v1
          gates:
            - name: tests
              title: All tests passed
              evidence: junit
              expression: evidence.failed == 0
          approvals:
            - name: engineering
              title: Engineering
              required: 2
              roles:
                - release-manager
projects:
  - slug: shop
    name: Café shop
    description: |-
      Orders and checkout.
      Owned by Platform.
    risk_tier: high
    artifacts:
      - name: shop-api
        kind: image
      - name: shop-ranker
        kind: model
    service_accounts:
      - username: shop-ci
    environments:
      - name: staging
        tier: staging
        protected: false
        auto_promote: false
        policy:
          name: standard
          version: 1
        target:
          executor: webhook
          webhook_url: https://ci.example.com/deploy
          webhook_secret: shop.signing
          timeout_seconds: 600
      - name: production
        tier: production
        protected: true
        auto_promote: true
        policy:
          name: standard
          version: 2
        target:
          executor: kubernetes
          cluster: east
          namespace: shop
          sidecars: docker.io/istio/proxyv2
          timeout_seconds: 600
          bindings:
            - artifact: shop-api
              workload: api
              container: app
            - artifact: shop-ranker
              workload: api
              container: app
              env_var: MODEL_URI
              reference: storage
    members:
      - user: shop-ci
        role: ci
      - team: platform
        role: on-call
        environments:
          - production
        expires_at: '2099-01-01T00:00:00Z'
      - user: oskar
        role: project-admin
      - user: priya
        role: release-manager
