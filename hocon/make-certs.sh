#!/usr/bin/env bash
# Creates your own certificate authority and a certificate for each node. See docs/guides/security.md.
#   hocon/make-certs.sh DIRECTORY NODE...        for example: hocon/make-certs.sh certs a b
# The password of the .pfx files is taken from FLOOD_PFX_PASSWORD, or is "change-me".
# Keep ca.key away from the nodes: anyone who has it can create certificates that the flood accepts.
set -euo pipefail

directory=${1:?usage: make-certs.sh DIRECTORY NODE...}
shift
mkdir -p "$directory/ca"
cd "$directory"
password=${FLOOD_PFX_PASSWORD:-change-me}

if [ ! -f ca.key ]; then
  openssl req -x509 -newkey rsa:3072 -nodes -days 3650 -subj "/CN=flood authority" -keyout ca.key -out ca/ca.pem
fi

for node in "$@"; do
  openssl req -newkey rsa:3072 -nodes -subj "/CN=$node" -keyout "$node.key" -out "$node.csr"
  # Nodes act as both TLS server and client. validate-certificate-hostname checks subjectAltName.
  openssl x509 -req -in "$node.csr" -CA ca/ca.pem -CAkey ca.key -CAcreateserial -days 825 -out "$node.pem" \
    -extfile <(printf 'extendedKeyUsage=serverAuth,clientAuth\nsubjectAltName=DNS:%s,DNS:localhost,IP:127.0.0.1\n' \
      "$node")
  openssl pkcs12 -export -inkey "$node.key" -in "$node.pem" -certfile ca/ca.pem -passout "pass:$password" \
    -out "$node.pfx"
  rm "$node.csr" "$node.key"
done
