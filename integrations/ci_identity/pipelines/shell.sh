export GATEHOUSE_URL=https://gatehouse.example.com
export GATEHOUSE_PROJECT=payments
export GATEHOUSE_TOKEN=gh_…
curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
# Replace the image reference with the one you pushed.
python3 gatehouse ship production --version 1.0.0 \
  --artifact "registry.example.com/payments-api@sha256:…" --report 'reports/*'
