#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Apache Kafka from Maven Central into the user's cache, and the Debian packages that its tests need. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/kafka-4.1 # also named in kafka_broker.py

missing=()
command -v kcat >/dev/null || missing+=(kcat)
/usr/bin/python3 -c 'import boto3, pip' 2>/dev/null || missing+=(python3-boto3 python3-pip)
command -v openssl >/dev/null || missing+=(openssl)
if ((${#missing[@]})); then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
fi

"$here/fetch-jars.sh" "$here/pom.xml" "$target"
"$here/fetch-jars.sh" "$here/tools-pom.xml" "$target-tools" # the command-line tools and Kafka Connect

# Also named in kafka_case.py.
"$here/../../../packaging/sluice-librdkafka.sh" install "$target-librdkafka" >/dev/null
if ! cmp -s "$here/msk-signer-requirements.txt" "$target-msk-signer/requirements.txt"; then
  /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --no-deps --upgrade \
    --target "$target-msk-signer" --requirement "$here/msk-signer-requirements.txt"
  cp "$here/msk-signer-requirements.txt" "$target-msk-signer/requirements.txt"
fi
echo "Apache Kafka is in $target"
