# SPDX-License-Identifier: Apache-2.0
"""Plays a script as a Singer tap or an Airbyte source. Usage: scripted_tap.py DIRECTORY ARGUMENT...

DIRECTORY/script.json has the steps of `discover` and of each of the `runs`, the last of which repeats. A step is a message, raw text, or
[action, argument...]. Each run first appends what it was given to DIRECTORY/calls.
"""
import json
import os
import signal
import sys
import time

directory, arguments = sys.argv[1], sys.argv[2:]


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def append(name, text):
    with open(f"{directory}/{name}", "a", encoding="utf-8") as file:
        file.write(text + "\n")


def write(text):
    sys.stdout.write(text)
    sys.stdout.flush()


def count(total, padding):
    for number in range(json.loads(given.get("state", "0")), total):
        write(f'{{"type":"RECORD","stream":"a","record":{{"id":{number},"text":"{"x" * padding}"}}}}\n')
        if number % 10 == 9:
            write(f'{{"type":"STATE","value":{number + 1}}}\n')
            append("progress", str(number + 1))


def hang():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    append("pids", str(os.getpid()))
    signal.pause()


def child():
    if os.fork() == 0:
        hang()


def wait_for_gate():
    read(f"{directory}/gate")  # a FIFO


def rewrite_config(text):
    with open(paths["config"], "w", encoding="utf-8") as file:
        file.write(text)


def print_config():
    config = json.loads(given["config"])
    print(config, json.dumps(config), *config.values(), sep="\n", file=sys.stderr)


def if_selected(name, *steps):
    for entry in json.loads(given["catalog"])["streams"]:
        if entry["stream"]["name"] == name if "sync_mode" in entry else entry["stream"] == name and entry["schema"]["selected"]:
            play(steps)


def rotate(protocol):
    """Spends the refresh token. DIRECTORY/tokens lists those that the provider has issued, and only the last one is valid."""
    config, issued = json.loads(given["config"]), read(f"{directory}/tokens").split()
    if config["login"]["refresh_token"] != issued[-1]:
        append("tokens", "revoked")
        sys.exit("invalid_grant")
    config["login"]["refresh_token"] = f"rotated-{len(issued)}"
    append("tokens", config["login"]["refresh_token"])
    if protocol == "singer":
        rewrite_config(json.dumps(config))
    else:
        play([{"type": "CONTROL", "control": {"type": "CONNECTOR_CONFIG", "connectorConfig": {"config": config}}}])


def play(steps):
    for step in steps:
        if isinstance(step, list):
            ACTIONS[step[0]](*step[1:])
        else:
            write(step if isinstance(step, str) else json.dumps(step) + "\n")


ACTIONS = {"if_selected": if_selected, "rotate": rotate, "delay": time.sleep,
           "exit": os._exit, "stderr": lambda text, times=1: print(text * times, file=sys.stderr, flush=True), "count": count, "hang": hang,
           "child": child, "kill": lambda: os.kill(os.getpid(), signal.SIGKILL), "gate": wait_for_gate, "rewrite": rewrite_config,
           "stderr_bytes": lambda text: os.write(2, bytes.fromhex(text)),
           "print_config": print_config, "repeat": lambda text, times: write(text * times)}

paths = {flag[2:]: path for flag, path in zip(arguments, arguments[1:], strict=False) if path.startswith("/")}
given = {name: read(path) for name, path in paths.items()}
script = json.loads(read(f"{directory}/script.json"))
if "discover" in arguments[0]:
    steps = script["discover"]
else:
    steps = script["runs"][min(read(f"{directory}/calls").count("\n"), len(script["runs"]) - 1)]
    append("calls", json.dumps({**given, "arguments": arguments, "env": dict(os.environ), "cwd": os.getcwd(),
                                "mode": os.stat(paths["config"]).st_mode & 0o777, "file": os.readlink(paths["config"])}))
play(steps)
