#!/bin/sh
# Generate the secret files that docker-compose.yml mounts. Existing files are kept, with their edits.
set -eu
umask 077
cd "$(dirname "$0")/.."
mkdir -p secrets/shared docker/credentials/clusters docker/credentials/webhooks docker/credentials/models

if [ -f .env ] && ! LC_ALL=C tr -d '\000' <.env | cmp -s - .env; then
  echo "gatehouse: Compose cannot read .env. Save it as UTF-8, not UTF-16." >&2
  exit 1
fi

# As in Compose, a variable of the environment overrides .env, even if it is empty.
setting() {
  eval "value=\${$1:-} is_set=\${$1+yes}"
  [ -n "$is_set" ] || [ ! -f .env ] || value=$(read_env_file "$1")
  printf '%s' "$value"
}

# As in Compose, ignore a byte order mark, CRLF, quotes, "export", spaces and comments. The last line wins.
# Only a space starts a comment, and only LF ends a line.
read_env_file() {
  bom=$(printf '\357\273\277') nbsp=$(printf '\302\240')
  LC_ALL=C sed -n -E "s/^($bom)?[[:blank:]]*(export[[:blank:]]+)?$1[[:blank:]]*[=:][[:blank:]]*//p" .env \
    | LC_ALL=C sed -E -e "s/^[\"']([^\"']*)[\"'].*/\1/" -e 's/ #.*//' -e "s/([[:space:]]|$nbsp)+\$//" | tail -n 1
}

# Use only letters and digits, because the secrets appear in URLs.
generate() { [ -s "secrets/$1" ] || LC_ALL=C tr -dc 'A-Za-z0-9' </dev/urandom | head -c 40 >"secrets/$1"; }
for name in secret_key privacy_key postgres_password owner_password app_password \
  sequencer_password signer_password mlflow_password valkey_password metrics_token; do
  generate "$name"
done
[ -s secrets/mlflow_webhook_key ] \
  || head -c 32 /dev/urandom | base64 | tr '+/' '-_' | tr -d '\n' >secrets/mlflow_webhook_key

# The audit log signing key, as PRIVATE+KEY+name+hash+base64(1 || seed). The name is the log origin.
name=$(setting LOG_ORIGIN)
if [ -z "$name" ]; then
  host=$(setting GATEHOUSE_HOST)
  name="${host:-localhost}/gatehouse"
fi
case $name in *[[:space:]+$]*)
  echo "gatehouse: the audit log cannot be named $name. Set GATEHOUSE_HOST or LOG_ORIGIN" >&2
  echo "without spaces, plus signs or variables." >&2
  exit 1
esac
if [ ! -s secrets/signer_key ]; then
  key=secrets/.signer
  rm -f "$key"*
  # Write the seed and then the public key, 32 bytes each.
  if openssl genpkey -algorithm ed25519 -outform DER -out "$key" 2>/dev/null; then
    { tail -c 32 "$key"; openssl pkey -inform DER -in "$key" -pubout -outform DER | tail -c 32; } >"$key.raw"
  else
    # The LibreSSL of macOS has no Ed25519. An unencrypted OpenSSH key has both at a fixed offset.
    ssh-keygen -q -t ed25519 -N '' -C '' -f "$key.ssh"
    sed '/^-/d' "$key.ssh" | tr -d '\n' | openssl base64 -d -A | head -c 225 | tail -c 64 >"$key.raw"
  fi
  if [ "$(wc -c <"$key.raw")" -ne 64 ]; then
    echo "gatehouse: cannot generate the signing key. Install OpenSSL 1.1.1 or later." >&2
    exit 1
  fi
  id=$({ printf '%s\n\001' "$name"; tail -c 32 "$key.raw"; } | openssl dgst -sha256 -r | cut -c 1-8)
  seed=$({ printf '\001'; head -c 32 "$key.raw"; } | openssl base64 -A)
  printf 'PRIVATE+KEY+%s+%s+%s\n' "$name" "$id" "$seed" >secrets/signer_key
  rm "$key"*
elif [ "$(cut -d + -f 3 secrets/signer_key | head -n 1)" != "$name" ]; then
  echo "gatehouse: secrets/signer_key is the key of another log, not $name. Restore the previous value of" >&2
  echo "GATEHOUSE_HOST or LOG_ORIGIN, or delete the key if Gatehouse has never used it." >&2
  echo "A running signer needs a restart to read a new key: docker compose restart signer" >&2
  exit 1
fi

write() { url=$(cat); [ -s "secrets/$1" ] || printf '%s' "$url" >"secrets/$1"; }
database() { printf 'postgresql://gatehouse_%s:%s@postgres:5432/gatehouse' "$1" "$(cat "secrets/$1_password")"; }
database app | write database_url
database owner | write database_owner_url
database sequencer | write database_sequencer_url
database signer | write database_signer_url
printf 'redis://:%s@valkey:6379/0' "$(cat secrets/valkey_password)" | write redis_url
printf 'redis://:%s@valkey:6379/1' "$(cat secrets/valkey_password)" | write cache_url
# The containers run as user 10001 and Compose keeps the file modes, so the files must be world-readable.
# The directory's mode keeps other users on this machine out.
chmod 0700 secrets
find secrets -mindepth 1 -user "$(id -u)" ! -type l -exec chmod u+w,a+rX {} +
# The checkout may be private too. Credentials that you put in these directories keep their modes.
find . -maxdepth 3 -user "$(id -u)" \( -path './docker/*' \( -type d -o -name '*.sh' \) \
  -o -path ./audit/sql/roles.sql \) -exec chmod a+rX {} +
echo "gatehouse: the audit log's permanent name is $name."
echo "gatehouse: the secrets are in secrets/. Start with:  docker compose up --build"
