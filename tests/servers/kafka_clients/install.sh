#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Kafka's Java clients and tools, Kafka Streams, MirrorMaker, Flink, a Java compiler, and kafka-python from PyPI. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/kafka-python # also named in clients_test.py

"$here/../kafka/install.sh"
"$here/../kafka/fetch-jars.sh" "$here/move-pom.xml" "$(dirname "$target")/kafka-4.1.1-move" # also named in move_test.py
"$here/../kafka/fetch-jars.sh" "$here/flink-pom.xml" "$(dirname "$target")/flink-2.2.1"     # also named in exactly_once_test.py
if ! command -v javac >/dev/null; then
  as_root=()
  ((EUID == 0)) || as_root=(sudo)
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends default-jdk-headless
fi
if ! cmp -s "$here/requirements.txt" "$target/requirements.txt"; then
  /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --upgrade --target "$target" \
    --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$target/requirements.txt"
fi
echo "kafka-python is in $target"
