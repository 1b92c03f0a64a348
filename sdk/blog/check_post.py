#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of a Markdown post and compares their output with the output that the post shows.

The post gets a private copy of Sluice in /opt/sluice, an empty home directory and a network with only a loopback interface.
"Write a post of your own" in the manual describes the comments that control the check. This file needs only Python's standard library.
"""
import argparse
import contextlib
import dataclasses
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

COMMAND_TIMEOUT_S = 300
END_OF_COMMAND = "=end-of-command="
TERMINALS = "/tmp/.terminals"
BLOCK_MARKS = ("file", "edit", "excerpt", "settles", "exit", "quiet", "terminal", "varies like", "varies", "optional", "not run")
HIDDEN_STEPS = ("run", "wait", "ctrl-c", "screenshot", "note")
COMMENT = re.compile(rf"<!--\s*({'|'.join(BLOCK_MARKS + HIDDEN_STEPS)})(?::\s*|\s+|(?=-->))(.*?)\s*-->", re.DOTALL)
# Directives for site generators and Markdown linters.
FOREIGN_COMMENT = re.compile(r"<!--\s*(more|truncate|/?toc|(markdownlint|prettier|vale)\b.*)\s*-->", re.IGNORECASE)
SHELL_LANGUAGES = ("sh", "bash", "zsh", "shell", "shell-session", "sh-session", "shellsession", "terminal")
TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?Z?")
DURATION = re.compile(r"(?<![\w.\"])(\d+(\.\d+)? ?(us|ms|sec|s|min|m|h)\b ?)+")
INSTALLED = ("bin/sluice*", "include/sluice", "share/sluice", "share/doc/sluice*", "lib*/sluice", "lib*/libsluice*", "lib/*/libsluice*",
             "lib*/cmake/sluice-sdk", "lib/*/cmake/sluice-sdk")
SYSTEM_PATH = "/usr/local/bin:/usr/bin:/bin"
PLUGINS = "lib/sluice/plugins"
# The last unshare drops root, which servers such as PostgreSQL refuse.
SANDBOX = f"""set -e
while read -r name; do mount --bind --read-only "/opt/$name" "$1/$name"; done <"$1/.toolchains"
mount --rbind "$1" /opt
shift
for place in /tmp /home /dev/shm; do mount -t tmpfs tmpfs $place; done
mount --bind /opt/.passwd /etc/passwd
ip link set lo up
mkdir {TERMINALS}
cp -R /opt/.home /home/you
cd /home/you
exec unshare --user --map-user=1000 --map-group=1000 env -i PATH=/opt/sluice/bin:{SYSTEM_PATH} HOME=/home/you USER=you \\
  LANG=C.UTF-8 TZ=UTC CMAKE_BUILD_PARALLEL_LEVEL=2 "$@" bash
"""


class Failed(Exception):
    pass


@dataclasses.dataclass
class Step:
    """A fenced block with the comments before it, or a hidden step. `line` counts from 1."""

    line: int
    kind: str
    text: str
    marks: dict[str, str] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Command:
    text: str
    last_line: int
    shown: list[str] = dataclasses.field(default_factory=list)


def parse(post: str) -> Iterator[Step]:
    """Rejects a comment that would have no effect, so that a typo cannot turn a check off."""
    marks: dict[str, str] = {}
    lines = enumerate(post.splitlines(), 1)

    def read_until(first: int, is_end: Callable[[str], bool]) -> list[str]:
        found = []
        for _, text in lines:
            found.append(text)
            if is_end(text):
                return found
        raise Failed(f"line {first}: this block or comment is not closed")

    for number, line in lines:
        if FOREIGN_COMMENT.fullmatch(line.rstrip()):
            continue
        if line.startswith("<!--"):
            text = "\n".join([line] if "-->" in line else [line, *read_until(number, lambda text: "-->" in text)])
            comment = COMMENT.fullmatch(text.rstrip())
            if not comment:
                raise Failed(f"line {number}: unknown comment; start it with one of: {', '.join(BLOCK_MARKS + HIDDEN_STEPS)}")
            if comment[1] in HIDDEN_STEPS:
                yield Step(number, comment[1], comment[2])
            elif comment[1] in marks:
                raise Failed(f"line {number}: a block takes only one `{comment[1]}` comment")
            else:
                marks[comment[1]] = comment[2]
        elif fence := re.match(r"(```+|~~~+)\s*([\w-]*)", line):
            body = "".join(text + "\n" for text in read_until(number, fence[1].__eq__)[:-1])
            yield Step(number, block_kind(number, fence[2].lower(), body, marks), body, marks)
            marks = {}
        elif re.match(rf"[\s>]+(```+|~~~+)\s*(console|{'|'.join(SHELL_LANGUAGES)})\b|[\s>]+\$ \w", line):
            raise Failed(f"line {number}: an indented block is not run; move it to the start of the line")
        elif line.strip() and marks:
            raise Failed(f"line {number}: the `{next(iter(marks))}` comment must come directly before a block")
    if marks:
        raise Failed(f"the last `{next(iter(marks))}` comment has no block")


def block_kind(line: int, language: str, body: str, marks: dict[str, str]) -> str:
    kind = next((name for name in ("not run", "file", "edit", "excerpt") if name in marks), None)
    if kind:
        return kind
    if language != "console" and (language in SHELL_LANGUAGES or marks or re.search(r"^\$ ", body, re.MULTILINE)):
        raise Failed(f"line {line}: commands belong in a ```console block, with their output")
    if not language:
        raise Failed(f"line {line}: name the block's language: ```console for commands, or ```text for plain text")
    if not marks.get("exit", "0").isdigit():
        raise Failed(f"line {line}: `exit` needs a number")
    return "console" if language == "console" else "note"


def commands(step: Step) -> list[Command]:
    """A command starts with `$ `. It continues after a backslash, and on lines that start with `> `."""
    found: list[Command] = []
    for number, line in enumerate(step.text.splitlines(), step.line + 1):
        if line.startswith("$ "):
            found.append(Command(line[2:], number))
        elif not found:
            raise Failed("output comes before the first command")
        elif not found[-1].shown and (line.startswith("> ") or found[-1].text.endswith("\\")):
            found[-1] = Command(found[-1].text + "\n" + line.removeprefix("> "), number)
        else:
            found[-1].shown.append(line)
    return found


def mask_named(lines: list[str], name: str) -> list[str]:
    """Masks the table column with this heading, or the value after this label. Two or more spaces separate cells."""
    masked = []
    column = None
    for line in lines:
        cells = re.split(r" {2,}", line.strip())
        if not line.strip():
            column = None
        elif name.isupper() and name in cells:
            column = cells.index(name)
        elif cells[0] == name:
            cells[1:] = ["*"]
        elif column is not None and column < len(cells):
            cells[column] = "*"
        masked.append("  ".join(cells))
    return masked


def normalize(lines: list[str], marks: dict[str, str]) -> list[str]:
    """Masks what differs between runs, and collapses runs of spaces."""
    if "optional" in marks:
        lines = [line for line in lines if not re.search(marks["optional"], line)]
    for name in filter(None, marks.get("varies", "").split(",")):
        lines = mask_named(lines, name.strip())
    if "varies like" in marks:
        lines = [re.sub(marks["varies like"], "*", line) for line in lines]
    return [" ".join(DURATION.sub("<duration> ", TIMESTAMP.sub("<time>", line)).split()) for line in lines]


def matches(shown: list[str], printed: list[str], marks: dict[str, str]) -> bool:
    """`…` stands for any text within a line, or for any number of lines if it stands alone."""
    patterns = [r"(?:.*\n)*?" if line == "…" else re.escape(line).replace("…", ".*?") + r"\n" for line in normalize(shown, marks)]
    text = "".join(line + "\n" for line in normalize(printed, marks))
    if "terminal" in marks:  # Threads log in any order, and the log goes on.
        return all(re.search("^" + pattern, text, re.MULTILINE) for pattern in patterns)
    return re.fullmatch("".join(patterns), text) is not None


def apply_diff(text: str, diff: str) -> str:
    """Each hunk's context and removed lines must occur exactly once in the text. A line that starts with `@@` separates hunks."""
    for hunk in filter(None, re.split(r"^@@.*\n", diff, flags=re.MULTILINE)):
        lines = [line or " " for line in hunk.splitlines()]
        if any(line[0] not in " +-" for line in lines):
            raise Failed("each line of an edit must start with a space, + or -")
        old, new = ("\n" + "".join(line[1:] + "\n" for line in lines if line[0] != other) for other in "+-")
        count = len(re.findall(f"(?={re.escape(old)})", "\n" + text))
        if count != 1:
            raise Failed(f"these lines must occur once, and occur {count} times:{old}--- the file\n{text}")
        text = ("\n" + text).replace(old, new)[1:]
    return text


class Shell:
    """One bash in its own namespaces. No process that it starts outlives it."""

    def __init__(self, stage: Path, variables: Sequence[str]) -> None:
        namespaces = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        if os.geteuid() != 0:
            namespaces += ["--user", "--map-root-user"]
        self.process = subprocess.Popen(["unshare", *namespaces, "sh", "-c", SANDBOX, "sh", str(stage), *variables], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")

    def run(self, command: str) -> tuple[int, list[str]]:
        """Returns the exit status and the output lines."""
        assert self.process.stdin and self.process.stdout
        killer = threading.Timer(COMMAND_TIMEOUT_S, self.process.kill)
        killer.start()
        lines = []
        try:
            with contextlib.suppress(BrokenPipeError):
                self.process.stdin.write(f"eval {shlex.quote(command)} 2>&1 </dev/null\necho {END_OF_COMMAND}$?\n")
                self.process.stdin.flush()
            for line in self.process.stdout:
                text, found, status = line.rstrip("\n").partition(END_OF_COMMAND)
                if text or not found:
                    lines.append(text)
                if found:
                    return int(status), lines
        finally:
            killer.cancel()
        raise Failed(f"the shell exited, or a command ran for more than {COMMAND_TIMEOUT_S} s; last output:\n" + "\n".join(lines))

    def check(self, command: str) -> str:
        status, lines = self.run(command)
        if status != 0:
            raise Failed(f"$ {command}\nexit status {status}\n" + "\n".join(lines))
        return "".join(line + "\n" for line in lines)

    def stop(self) -> None:
        self.process.kill()
        with contextlib.suppress(BrokenPipeError):
            self.process.communicate()


@dataclasses.dataclass
class Options:
    prefix: Path
    plugins: Sequence[Path] = ()
    copies: Sequence[Path] = ()
    variables: Sequence[str] = ()
    timeout: float = 90
    update: bool = False
    camera: Callable[[int, str], None] | None = None  # Gets a process in the post's network, and the text of a `screenshot` comment.


class Player:
    """Performs the steps of one post."""

    def __init__(self, shell: Shell, options: Options) -> None:
        self.shell, self.options = shell, options
        self.commands_run = 0
        self.updates: list[tuple[Command, list[str]]] = []

    def perform(self, step: Step) -> None:
        path = shlex.quote(step.marks.get(step.kind, ""))
        if step.kind == "console":
            *leading, last = commands(step) or [Command(":", step.line)]
            for command in leading:
                self.type(command, {name: text for name, text in step.marks.items() if name not in ("exit", "settles", "terminal")})
            self.type(last, step.marks)
        elif step.kind == "file":
            self.write(path, step.text)
        elif step.kind == "edit":
            self.write(path, apply_diff(self.shell.check(f"cat {path}"), step.text))
        elif step.kind == "excerpt":
            text = self.shell.check(f"cat {path}")
            if "\n" + step.text not in "\n" + text:
                raise Failed(f"{path} does not contain this block; it contains:\n{text}")
        elif step.kind == "run":
            self.shell.check(step.text)
        elif step.kind == "wait":
            self.wait(step.text)
        elif step.kind == "ctrl-c":
            terminal = f"{TERMINALS}/{shlex.quote(step.text)}"
            self.shell.check(f"kill -INT -- -$(cat {terminal}.pid)")
            self.wait(f"test -s {terminal}.status")
            self.shell.check(f"cat {terminal}.log; grep -x -e 0 -e 130 {terminal}.status")
        elif step.kind == "screenshot" and self.options.camera:
            self.options.camera(self.shell.process.pid, step.text)

    def write(self, path: str, text: str) -> None:
        self.shell.check(f'mkdir -p "$(dirname {path})" && printf %s {shlex.quote(text)} > {path}')

    def eventually(self, condition: Callable[[], bool]) -> bool:
        deadline = time.monotonic() + self.options.timeout
        while not condition():
            if time.monotonic() > deadline:
                return False
            time.sleep(0.2)
        return True

    def wait(self, command: str) -> None:
        if not self.eventually(lambda: self.shell.run(command)[0] == 0):
            self.shell.check(command)

    def start_in_terminal(self, command: str, name: str) -> str:
        """Returns a command that prints the terminal's output."""
        terminal = f"{TERMINALS}/{shlex.quote(name)}"
        self.shell.check(f"""rm -f {terminal}.*
            ( (setsid env --default-signal=INT bash -c {shlex.quote(command)} > {terminal}.log 2>&1 & echo $! > {terminal}.pid
               wait $!; echo $? > {terminal}.status) > /dev/null 2>&1 &)""")
        self.wait(f"test -s {terminal}.pid -a -e {terminal}.log")
        return f"cat {terminal}.log"

    def terminal_output(self) -> list[str]:
        with contextlib.suppress(Failed):
            return self.shell.run(f"tail -v -n 15 {TERMINALS}/*.log 2> /dev/null")[1]
        return []

    def type(self, command: Command, marks: dict[str, str]) -> None:
        self.commands_run += 1
        text = self.start_in_terminal(command.text, marks["terminal"]) if "terminal" in marks else command.text
        wanted, status = int(marks.get("exit", "0")), 0
        printed: list[str] = []

        def is_as_shown() -> bool:
            nonlocal status, printed
            status, printed = self.shell.run(text)
            return status == wanted and (("quiet" in marks and not command.shown) or matches(command.shown, printed, marks))

        if self.eventually(is_as_shown) if "settles" in marks or "terminal" in marks else is_as_shown():
            return
        if self.options.update and status == wanted:
            self.updates.append((command, printed))
            return
        report = [f"$ {command.text}", f"exit status {status}, expected {wanted}", "--- shown", *command.shown, "--- printed", *printed]
        raise Failed("\n".join(report))


def copy_environment(source: Path, target: Path) -> None:
    """If the post cannot see the environment's interpreter, the system's interpreter of the same version replaces it."""
    shutil.copytree(source, target, symlinks=True, dirs_exist_ok=True)
    python = target / "bin/python"
    if python.is_symlink() and python.resolve().parts[1] in ("home", "opt", "tmp"):
        version = next(target.glob("lib/python3*"), Path("python3")).name
        if system := shutil.which(version, path=SYSTEM_PATH):
            python.unlink()
            python.symlink_to(system)
            settings = target / "pyvenv.cfg"
            settings.write_text(re.sub(r"(?m)^home *=.*", f"home = {Path(system).parent}", settings.read_text()))


def copy(source: Path, target: Path) -> None:
    """Follows links, except those of `sluice plugin install` and of virtual environments."""
    target.parent.mkdir(parents=True, exist_ok=True)
    if source.is_symlink() and source.readlink().parent == Path(".releases"):
        target.unlink(missing_ok=True)
        target.symlink_to(source.readlink())
    elif not source.is_dir():
        shutil.copy2(source, target)
    elif (source / "pyvenv.cfg").exists():
        copy_environment(source, target)
    else:
        target.mkdir(exist_ok=True)
        for entry in source.iterdir():
            if entry.is_dir() or (entry.is_file() and source.name != ".releases"):  # The lock there is private.
                copy(entry, target / entry.name)
        shutil.copymode(source, target)


def add_plugin_file(file: Path, prefix: Path) -> None:
    """A Python file brings the modules and the .venv beside it, and the other files of its project."""
    target = prefix / PLUGINS / file.name
    target.parent.mkdir(parents=True, exist_ok=True)
    if target.with_suffix("").is_symlink():  # An installed release would take precedence.
        target.with_suffix("").unlink()
    target.unlink(missing_ok=True)
    source = file.resolve(strict=True)
    is_project = source.with_name("pyproject.toml").exists()
    if file.suffix != ".py" or not (is_project or source.with_name(".venv").exists()):
        copy(source, target)
        return
    for entry in source.parent.iterdir():
        is_content = is_project and not entry.name.startswith(".") and entry.name not in ("build", "example", "tests")
        if is_content or entry.name == ".venv" or entry.suffix == ".py" or os.path.exists(entry / "__init__.py"):
            copy(entry, prefix / PLUGINS / ".projects" / file.stem / entry.name)
    target.symlink_to(Path(".projects", file.stem, source.name))


def add_project(project: Path, prefix: Path) -> None:
    """Installs the project while the network is available, unless it already loads with its own .venv."""
    def sluice_plugin(*words: str | Path) -> subprocess.CompletedProcess[str]:
        variables = os.environ | {"PATH": f"{SYSTEM_PATH}:{os.environ.get('PATH', '')}"}
        return subprocess.run([prefix / "bin/sluice", "plugin", *words], cwd=prefix, env=variables, capture_output=True, text=True, check=False)

    script = project / f"{project.name}.py"
    if (project / ".venv").exists() and sluice_plugin("inspect", script).returncode == 0:
        add_plugin_file(script, prefix)
    elif (installed := sluice_plugin("install", project, "--plugin-path", prefix / PLUGINS)).returncode != 0:
        raise Failed(f"cannot install {project}:\n{installed.stderr}")


def toolchains_in_opt() -> list[str]:
    """Returns the directories of /opt into which programs on SYSTEM_PATH link. The post sees them read-only, so that those programs work."""
    links = [program for folder in SYSTEM_PATH.split(":") for program in Path(folder).glob("*") if program.is_symlink() and os.path.exists(program)]
    targets = [target for link in links for target in (link.readlink(), link.resolve())]
    return sorted({target.parts[2] for target in targets if target.is_relative_to("/opt") and len(target.parts) > 3} - {"sluice"})


def prepare(stage: Path, options: Options) -> None:
    """Fills the directory that the post sees as /opt."""
    if not (options.prefix / "bin/sluice").is_file():
        raise Failed(f"{options.prefix} has no bin/sluice; name Sluice's installation with --prefix")
    stage.chmod(0o755)
    for pattern in INSTALLED:
        for path in options.prefix.glob(pattern):
            copy(path, stage / "sluice" / path.relative_to(options.prefix))
    for plugin in options.plugins:
        if (plugin / "pyproject.toml").exists() or (plugin / "CMakeLists.txt").exists():
            add_project(plugin.resolve(), stage / "sluice")
        elif plugin.is_dir():
            copy(plugin, stage / "sluice" / PLUGINS / plugin.name)
        else:
            add_plugin_file(plugin, stage / "sluice")
    toolchains = toolchains_in_opt()
    for name in toolchains:
        (stage / name).mkdir()
    (stage / ".toolchains").write_text("".join(f"{name}\n" for name in toolchains))
    (stage / ".home").mkdir()
    for path in options.copies:
        copy(path, stage / ".home" / path.resolve().name)
    (stage / ".passwd").write_text("root:x:0:0::/root:/bin/bash\nyou:x:1000:1000::/home/you:/bin/bash\n")


def check(post: Path, options: Options) -> tuple[int, int]:
    """Returns the number of commands run and of blocks marked `not run`. Raises Failed at the first difference."""
    text = post.read_text(encoding="utf-8")
    steps = list(parse(text))
    with tempfile.TemporaryDirectory(prefix="sluice-post-") as stage:
        prepare(Path(stage), options)
        player = Player(Shell(Path(stage), options.variables), options)
        try:
            for step in steps:
                try:
                    player.perform(step)
                except (Failed, re.error) as error:
                    raise Failed("\n".join([f"line {step.line}: {error}", *player.terminal_output()])) from error
        finally:
            player.shell.stop()
            if player.updates:
                lines = text.splitlines()
                for command, printed in reversed(player.updates):
                    lines[command.last_line:command.last_line + len(command.shown)] = [line.rstrip() for line in printed]
                post.write_text("\n".join(lines) + "\n", encoding="utf-8")
                print(f"{post}: updated the output of {len(player.updates)} command(s); review the changes")
    if player.commands_run == 0:
        raise Failed("no command ran; put commands in a ```console block")
    return player.commands_run, sum(step.kind == "not run" for step in steps)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("posts", nargs="+", type=Path, metavar="POST.md")
    parser.add_argument("--prefix", type=Path, metavar="DIR", default=Path(shutil.which("sluice") or "/usr/bin/sluice").resolve().parent.parent,
                        help="Sluice's installation (default: that of the sluice on PATH)")
    parser.add_argument("--plugin", type=Path, metavar="PATH", action="append", default=[], help="install this project or plugin file in the private copy")
    parser.add_argument("--copy", type=Path, metavar="PATH", action="append", default=[], help="copy this into the post's home directory")
    parser.add_argument("--timeout", type=float, metavar="SECONDS", default=Options.timeout, help="limit of each wait (default: %(default)s)")
    parser.add_argument("--update", action="store_true", help="write output that differs into the post")
    arguments = parser.parse_args()
    options = Options(arguments.prefix, arguments.plugin, arguments.copy, timeout=arguments.timeout, update=arguments.update)
    status = 0
    for post in arguments.posts:
        try:
            ran, skipped = check(post, options)
            print(f"{post}: {ran} commands ran, {skipped} blocks marked not run")
        except (Failed, OSError, UnicodeDecodeError) as error:
            print(f"{post}: FAILED: {error}", file=sys.stderr)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
