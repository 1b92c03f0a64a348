#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Kafka's Java clients and tools, Kafka Streams, MirrorMaker, Flink, and kafka-python from PyPI. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/kafka-python # also named in clients_test.py

"$here/../kafka/install.sh"
"$here/../kafka/fetch-jars.sh" "$here/move-pom.xml" "$(dirname "$target")/kafka-move" # also named in move_test.py and exactly_once_test.py
"$here/../kafka/fetch-jars.sh" "$here/flink-pom.xml" "$(dirname "$target")/flink"     # also named in exactly_once_test.py
if ! cmp -s "$here/requirements.txt" "$target/requirements.txt"; then
  /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --root-user-action=ignore --upgrade --target "$target" \
    --requirement "$here/requirements.txt"
  cp "$here/requirements.txt" "$target/requirements.txt"
fi
echo "kafka-python is in $target"
