# SPDX-License-Identifier: Apache-2.0
"""The suite's command line."""
import argparse
import contextlib
import os
import shutil
import sys
import tempfile
import urllib.parse
from collections.abc import Sequence
from pathlib import Path

from .cases import CASES
from .destination import Destination
from .job import Product
from .processes import SuiteError
from .run import WHOLE_JOB, Run
from .sources import SOURCES, Address


def _address(text: str) -> Address:
    parts = urllib.parse.urlsplit(f"//{text}")
    if not (parts.username and parts.hostname and parts.port):
        raise argparse.ArgumentTypeError("expected USER@HOST:PORT")
    return Address(parts.hostname, parts.port, parts.username, os.environ.get("SLUICE_SOURCE_PASSWORD", ""))


def _parse(arguments: Sequence[str] | None, adapter: type[Destination]) -> argparse.Namespace:
    names = [case.name for case in CASES]
    parser = argparse.ArgumentParser(description=f"Checks that {adapter.plugin} mirrors a database.")
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(names)}")
    parser.add_argument("--source", choices=SOURCES, action="append", help="default: both; mysql is MariaDB or MySQL")
    parser.add_argument("--sluice", default="sluice", metavar="PROGRAM", help="default: %(default)s")
    parser.add_argument("--plugin-path", type=Path, action="append", default=[], metavar="DIR", help="search this directory for plugins first")
    parser.add_argument("--programs", type=Path, metavar="DIR", help="the folder of the source's server and client")
    parser.add_argument("--server", type=_address, metavar="USER@HOST:PORT",
                        help="create databases on this source server, with the password in SLUICE_SOURCE_PASSWORD")
    parser.add_argument("--timeout", type=float, default=90, metavar="SECONDS", help="longest wait without progress; default: %(default)s")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="leave the jobs and their logs in this directory")
    options = parser.parse_intermixed_args(arguments)
    if unknown := {*options.cases, *adapter.cannot_express} - set(names):
        parser.error(f"no such case: {', '.join(sorted(unknown))}")
    if (options.server or options.programs) and len(options.source or ()) != 1:
        parser.error("--server and --programs need one --source")
    if not shutil.which(options.sluice):
        parser.error(f"{options.sluice} was not found; give its path with --sluice")
    return options


def _passes(adapter: type[Destination], dialect: str, options: argparse.Namespace) -> bool:
    cases = [case for case in CASES if case.name in options.cases or not options.cases]
    product = Product(os.path.abspath(shutil.which(options.sluice) or ""), [path.resolve() for path in options.plugin_path])
    print(f"{adapter.plugin} from {dialect}", flush=True)
    with contextlib.ExitStack() as cleanup:
        if options.keep:
            options.keep.mkdir(parents=True, exist_ok=True)
        directory = Path(tempfile.mkdtemp(prefix=f"sluice-mirror-{dialect}-", dir=options.keep)).resolve()
        if not options.keep:
            cleanup.callback(shutil.rmtree, directory)
        run = Run(product, SOURCES[dialect](cleanup, options.server, options.programs), adapter, cases, directory, options.timeout)
        try:
            run.execute(lambda line: print(f"  {line}", flush=True))
        except (OSError, SuiteError) as error:
            run.fail(WHOLE_JOB, str(error))
        for name, text in run.failures.items():
            print(f"FAILED {name}, in phase {text}")
        if run.failures:
            print(f"The end of the daemon's log:\n{run.job.log_tail()}")
    passed = 0 if WHOLE_JOB in run.failures else len(cases) - len(run.failures)
    print(f"{passed} of {len(cases)} cases passed", flush=True)
    return not run.failures


def main(adapter: type[Destination], arguments: Sequence[str] | None = None) -> None:
    """Runs the suite, and exits with 1 if a case fails. `arguments` default to the program's."""
    options = _parse(arguments, adapter)
    try:
        results = [_passes(adapter, dialect, options) for dialect in options.source or SOURCES]
    except SuiteError as error:
        sys.exit(str(error))
    sys.exit(0 if all(results) else 1)
