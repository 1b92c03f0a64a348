# SPDX-License-Identifier: Apache-2.0
"""Expands the suites of suites.toml into checks."""
import fnmatch
import re
import shlex
import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path

import programs
from changes import Inputs, plugin_folders, with_imports
from ctest import Test, registered_tests

DEFAULT_PRESET = "release"
NAMED_TESTS = ("-L", "^(suite|python|job|offline)$")  # the CTest tests that exist before their programs are built
TEST_KIT = "tests/support"
FUZZ_SECONDS = 10


@dataclass(frozen=True)
class Check:
    name: str
    suite: str = ""
    inputs: Inputs = field(default_factory=Inputs)
    preset: str = ""  # empty if the check needs no build
    targets: tuple[str, ...] = ()
    setup: tuple[str, ...] = ()
    command: Test | None = None  # None for a CTest test, whose command comes from the preset's build
    slots: int = 1  # its share of the pool, which has two slots for each processor
    is_serial: bool = False  # never runs beside another serial check
    is_mutation: bool = False


@dataclass
class Suite:
    """suites.toml describes the fields."""
    checks: list[str]
    plugins: list[str] = field(default_factory=list)
    paths: list[str] = field(default_factory=list)
    targets: list[str] = field(default_factory=list)
    setup: list[str] = field(default_factory=list)

    def patterns(self) -> set[str]:
        installers = re.findall(r"\S+/install[\w-]*\.sh", " ".join(self.setup))
        requirements = [f"{Path(installer).parent}/*requirements*.txt" for installer in installers]
        return {*self.paths, *installers, *requirements, *(str(folder) for plugin in self.plugins for folder in plugin_folders(plugin))}


def module_inputs(command: list[str]) -> Inputs:
    """A Python test depends on its module, on the imported modules outside the test kit, and on the other files in its folder."""
    if "-m" not in command:
        return Inputs()
    module = Path(*command[command.index("-m") + 1].split(".")).with_suffix(".py")
    files = {module} | {file for file in with_imports(module) if not file.is_relative_to(TEST_KIT)}
    return Inputs(frozenset(files), frozenset({str(module.parent)} - {TEST_KIT, "tests/servers"}))


class Catalogue:
    """The things that an entry of `checks` can name, according to a configured build of any preset."""

    def __init__(self, build: Path) -> None:
        self.tests = registered_tests(build, *NAMED_TESTS)
        self.programs = programs.test_programs(build)

    def candidates(self, preset: str, pattern: str) -> list[Check]:
        if preset == "fuzz":
            return [Check(name, inputs=inputs, targets=(name,), command=Test(["scripts/fuzz.sh", str(FUZZ_SECONDS), name]), slots=2)
                    for name, inputs in programs.fuzzers().items()]
        if preset == "mutation":
            return [mutation_check(name, inputs) for name, inputs in programs.mutations().items()]
        if "." not in pattern:
            options = ["--label-exclude", "^sweep$", "--output-on-failure", "--no-tests=error"]
            return [Check(name, inputs=inputs, targets=(name,), command=Test(["ctest", "--test-dir", f"build/{preset}/programs/{name}", *options]))
                    for name, inputs in self.programs.items()]
        names = [name for name in fnmatch.filter(self.tests, pattern) if name.endswith(".quick") == pattern.endswith(".quick")]
        return [Check(name, inputs=module_inputs(self.tests[name].command), targets=("product", "test_helpers")) for name in names]

    def expand(self, entry: str) -> list[Check]:
        prefix, text = re.findall(r"^(\w+: )?(.*)", entry)[0]
        preset = prefix.removesuffix(": ") or DEFAULT_PRESET
        if text.startswith("$ "):
            words = shlex.split(text)[1:]
            targets = ("product", "test_helpers") if preset == DEFAULT_PRESET else ()
            return [Check(entry, "", module_inputs(words), preset, targets, command=Test(["env", *words]), slots=2, is_serial=True)]
        found = [replace(check, name=prefix + check.name, preset=preset) for check in self.candidates(preset, text) if fnmatch.fnmatch(check.name, text)]
        if not found:
            raise SystemExit(f"ci: nothing matches the check '{entry}' of .ci/suites.toml")
        return found


def mutation_check(name: str, inputs: Inputs) -> Check:
    if name.startswith(programs.REPLICATION):
        script, target, inputs = "scripts/replication_mutations.py", "sluice-sim", replace(inputs, patterns=frozenset({"tests/simulation/vsr"}))
    else:
        script, target = "scripts/mutations.py", "mutations"
    return Check(name, inputs=inputs, targets=(target,), command=Test([script, "--only", name]), slots=2, is_mutation=True)


def load_suites() -> dict[str, Suite]:
    return {name: Suite(**table) for name, table in tomllib.loads(Path(".ci/suites.toml").read_text()).items()}


def load_checks(build: Path) -> list[Check]:
    catalogue = Catalogue(build)
    checks: dict[str, Check] = {}
    for name, suite in load_suites().items():
        patterns = suite.patterns()
        for check in (check for entry in suite.checks for check in catalogue.expand(entry)):
            if check.name in checks:
                raise SystemExit(f"ci: .ci/suites.toml lists {check.name} twice, in {checks[check.name].suite} and {name}")
            checks[check.name] = replace(check, suite=name, inputs=replace(check.inputs, patterns=check.inputs.patterns | patterns),
                                         targets=(*check.targets, *suite.targets), setup=tuple(suite.setup))
    return list(checks.values())
