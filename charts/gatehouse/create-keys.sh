#!/bin/sh
# Generate the keys of a new installation, one file each. Existing files are kept.
set -eu
if [ $# -ne 2 ]; then
  echo "Usage: $0 HOST DIRECTORY" >&2
  exit 2
fi
origin=${LOG_ORIGIN:-$1/gatehouse}
umask 077
mkdir -p "$2"
cd "$2"

for name in secret_key privacy_key metrics_token; do
  [ -s "$name" ] || openssl rand -hex -out "$name" 32
done

if [ ! -s pack_key ]; then
  ssh-keygen -q -t ed25519 -N '' -C '' -f pack_key
  rm pack_key.pub
fi

# The audit log signing key, as PRIVATE+KEY+origin+hash+base64(1 || seed).
if [ ! -s signer_key ]; then
  # The LibreSSL of macOS has no Ed25519. Bytes 162 to 225 of an OpenSSH key are its seed and public key.
  rm -f signer.ssh
  ssh-keygen -q -t ed25519 -N '' -C '' -f signer.ssh
  sed '/^-/d' signer.ssh | tr -d '\n' | openssl base64 -d -A | head -c 225 | tail -c 64 >signer.raw
  id=$({ printf '%s\n\001' "$origin"; tail -c 32 signer.raw; } | openssl dgst -sha256 -r | cut -c 1-8)
  seed=$({ printf '\001'; head -c 32 signer.raw; } | openssl base64 -A)
  printf 'PRIVATE+KEY+%s+%s+%s\n' "$origin" "$id" "$seed" >signer_key
  rm signer.ssh signer.ssh.pub signer.raw
elif [ "$(cut -d + -f 3 signer_key | head -n 1)" != "$origin" ]; then
  echo "$2/signer_key is the key of another log, not $origin. Use another directory." >&2
  exit 1
fi
echo "The keys are in $2. Keep a copy, separately from your backups."
