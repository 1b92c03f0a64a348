#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Kafka, Kafka Connect and the connectors in pom.xml from Maven Central into the user's cache. Safe to run again.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
target=${XDG_CACHE_HOME:-$HOME/.cache}/sluice/connect-plugins # also named in rig.py

"$here/../kafka/install.sh"
"$here/../kafka/fetch-jars.sh" "$here/pom.xml" "$target"
"$here/../kafka/fetch-jars.sh" "$here/avro-pom.xml" "$target-avro" # also named in avro_test.py
"$here/../kafka/fetch-jars.sh" "$here/jdbc-pom.xml" "$target-jdbc/debezium" # also named in rig.py
"$here/../kafka/fetch-jars.sh" "$here/mongodb-pom.xml" "$target-mongodb" # also named in rig.py
"$here/../kafka/fetch-jars.sh" "$here/mongodb-3.1-pom.xml" "$target-mongodb-3.1" # also named in rig.py
echo "The connectors for Kafka Connect are in $target"
