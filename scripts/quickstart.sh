#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets everything up on Debian 12 or 13, builds what the main job needs, and runs it: FILE → file_source → log → file_sink.
#   scripts/quickstart.sh [FILE]   default: /var/log/dpkg.log, or a shipped sample if there is none
#   scripts/quickstart.sh --cluster   runs a job on three local nodes and kills one of them
#   scripts/quickstart.sh --stop   stops every daemon that it started
#   scripts/quickstart.sh --postgres   mirrors a throw-away PostgreSQL database through 20 kills, then removes it
# In the main job the daemon stays up. A second run finds what it has and delivers nothing twice.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$(pwd -P)
work=$root/.quickstart
build=build/plain  # scripts/test.sh continues this build

# Whether the process that the pid file names is our daemon: after a reboot the number may be anybody's.
# The command line decides, because scripts/test.sh replaces the program's file while the daemon runs.
runs() {  # pid file
  [ -f "$1" ] && grep -qszxF -- "$1" "/proc/$(cat "$1")/cmdline"
}

stop_daemon() {  # pid file
  local pid
  pid=$(cat "$1")
  if runs "$1"; then
    kill -TERM "$pid"
    for _ in $(seq 600); do runs "$1" || break; sleep 0.1; done
    if runs "$1"; then
      echo "quickstart: the daemon with pid $pid did not stop within 60 s; see daemon.log beside $1" >&2
      exit 1
    fi
    echo "quickstart: stopped the daemon with pid $pid"
  fi
  rm -f "$1"
}

# Installs and builds only what the daemon, these modules and these connectors need. An existing build keeps its modules.
build_with() {  # modules, separated by semicolons; connector folders
  local modules=$1 cache=$build/CMakeCache.txt
  shift
  if [ -f $cache ]; then modules+=";$(grep -oP '^SLUICE_MODULES:\w+\K=.*' $cache | cut -c2- || echo all)"; fi
  scripts/setup.sh --build "$@"
  cmake --preset plain -DSLUICE_ALL_CONNECTORS=OFF "-DSLUICE_MODULES=$(tr ';' '\n' <<<"$modules" | sed '/^$/d' | sort -u | paste -sd ';')" >/dev/null
  cmake --build --preset plain --target sluice sluice-plugin-host "${@##*/}"
}

if [ "${1:-}" = --postgres ]; then
  scripts/setup.sh --build tests/servers/postgres
  build_with mirror connectors/sources/postgres_cdc_source connectors/sinks/postgres_sink
  exec python3 -m tests.support.postgres_mirror "$build"
fi

if [ "${1:-}" = --cluster ]; then
  build_with "" connectors/sources/random_source connectors/sinks/null_sink
  exec scripts/lib/quickstart_cluster.sh "$build" "$work"
fi

if [ "${1:-}" = --stop ]; then
  found=0
  for file in "$work"/*/sluice.pid; do
    [ -f "$file" ] || continue
    found=1
    stop_daemon "$file"
  done
  [ $found = 1 ] || echo "quickstart: no daemon is running"
  exit 0
fi

input=${1:-/var/log/dpkg.log}
if [ $# -eq 0 ] && [ ! -s "$input" ]; then input=$root/scripts/sample/access.log; fi
if [ ! -f "$input" ] || [ ! -r "$input" ]; then
  echo "quickstart: $input is not a readable file" >&2
  exit 1
fi
input=$(realpath "$input")

build_with "" connectors/sources/file_source connectors/sinks/file_sink
sluice=$root/$build/bin/sluice

# Each input file has a workspace of its own (snapshot, job file, data, output), and so has each new file of the same name after a rotation.
job=$work/$(basename "$input" | tr -c 'A-Za-z0-9\n' _ | cut -c1-32)-job-$({ printf %s "$input"; head -n 1 "$input"; } | sha256sum | cut -c1-8)
config=$job/lines.toml
mkdir -p "$job"
python3 scripts/lib/snapshot.py "$input" "$job/input.log"
cat >"$config" <<'TOML'
edition = 4

[source]
plugin = "file_source"
paths = ["input.log"]
format = "lines"
detect_format = false

[sink]
plugin = "file_sink"
path = "output.log"
format = "raw"

[daemon]
http.address = "127.0.0.1:0"  # any free port
TOML
printf '\nThe job file, %s:\n\n%s\n\n' "$config" "$(sed 's/^./    &/' "$config")"

pid_file=$job/sluice.pid
if runs "$pid_file"; then
  echo "quickstart: the daemon is running with pid $(cat "$pid_file")"
else
  rm -f "$pid_file"
  echo "quickstart: starting \`sluice run lines.toml\` in the background"
  nohup "$sluice" run "$config" --pid-file "$pid_file" >>"$job/daemon.log" 2>&1 </dev/null &
  daemon=$!
  for _ in $(seq 300); do
    [ -s "$pid_file" ] && "$sluice" connector status lines_sink --config "$config" >/dev/null 2>&1 && break
    kill -0 "$daemon" 2>/dev/null || { echo "quickstart: the daemon did not start:" >&2; tail -n 20 "$job/daemon.log" >&2; exit 1; }
    sleep 0.1
  done
fi

python3 scripts/lib/quickstart_check.py --sluice "$sluice" --config "$config" --snapshot "$job/input.log" --output "$job/output.log"

echo
echo "three records of the topic lines/lines:"
"$sluice" consume lines/lines --config "$config" --limit 3
cat <<TEXT

output:  $job/output.log
status:  $sluice status --config $config
stop:    scripts/quickstart.sh --stop

This build is mostly unoptimised, and has only what the quickstart needs. For the fast build with every connector, run:
  scripts/setup.sh --build && cmake --preset release && cmake --build --preset release --target product
TEXT
