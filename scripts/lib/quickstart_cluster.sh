#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs a job on three local nodes, kills the node that runs its source, and compares the result with an undisturbed run.
#   quickstart_cluster.sh BUILD WORK
set -euo pipefail
build=$(realpath "$1")
records=1500
mkdir -p "$2"
cd "$(mktemp -d "$2/cluster-XXXX")"
declare -A pids
trap 'kill "${pids[@]}" 2>/dev/null || true; wait' EXIT

on() { "$build/bin/sluice" "${@:2}" --config "$1/sluice.toml"; }
start() {
  "$build/bin/sluice" run --config "$1/sluice.toml" >>"$1/daemon.log" 2>&1 </dev/null &
  pids[$1]=$!
}
await() {
  for _ in $(seq 300); do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 0.2
  done
  echo "quickstart: timed out waiting for '$*'; see $PWD/*/daemon.log" >&2
  exit 1
}
payloads() { on "$1" consume demo/records | grep -o '"payload":"[^"]*"'; }
has_records() { [ "$(payloads "$1" | wc -l)" -ge "$2" ]; }
is_drained() { on "$1" connector status drain --json | grep "\"delivered\": *$records\b"; }
connector() { printf 'key = "%s"\ntype = "%s"\nplugin = "%s"\nedition = 4\n[[streams]]\nstream = "demo"\ntopic = "records"\n' "$@"; }

mkdir connectors.d n1 n2 n3 reference
connector drain sink null_sink >connectors.d/drain.toml
{ connector generate source random_source; printf '[plugin_config]\ncount = %d\nrate = 100\n' "$records"; } >connectors.d/generate.toml
(umask 077; od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >cluster.key)
cat >reference/sluice.toml <<TOML
data_dir = "data"
connectors_dir = "../connectors.d"
http.address = "127.0.0.1:0"
plugins.path = ["$build/plugins"]
TOML
start reference
for node in n1 n2 n3; do
  cat reference/sluice.toml - >$node/sluice.toml <<TOML
[cluster]
name = "quickstart"
node = "$node"
secret = "\${file:$PWD/cluster.key}"
members = [{ name = "n1", address = "127.0.0.1:7401" }, { name = "n2", address = "127.0.0.1:7402" }, { name = "n3", address = "127.0.0.1:7403" }]
TOML
  on $node cluster init >/dev/null
  start $node
done

await has_records n1 100
await on n1 cluster status
{ on n1 cluster status || true; } | tee status.txt
owner=$(awk '$1 == "generate" { print $2 }' status.txt)
survivor=$([ "$owner" = n1 ] && echo n2 || echo n1)
printf '\nkill -9 %s, which runs the source, after %d of %d records\n\n' "$owner" "$(payloads "$survivor" | wc -l)" "$records"
{ kill -9 "${pids[$owner]}"; wait "${pids[$owner]}" || true; } 2>/dev/null
unset "pids[$owner]"
await is_drained "$survivor"
on "$survivor" cluster status || true

start "$owner"
await has_records reference "$records"
for node in n1 n2 n3; do
  await has_records $node "$records"
  cmp <(payloads $node) <(payloads reference)
done
printf '\n%s is back. All three nodes hold the same %d records as an undisturbed run.\n' "$owner" "$records"
echo "Stopping the nodes. Their configuration and logs are in $PWD."
