# SPDX-License-Identifier: Apache-2.0
"""Started by `sluice-plugin-host --python` and `sluice plugin install`. Running it from this directory makes plugins import the SDK beside it."""
import json
import os
import sys

if __name__ == "__main__":
    if sys.hexversion < 0x030B0000:
        message = sys.executable + " is Python " + sys.version.split()[0] + ", not 3.11 or later"
        if sys.argv[1] == "--build":
            sys.exit(message)
        os.write(2 if "--serve" in sys.argv else 3, (json.dumps({"ok": False, "code": "plugin.no_interpreter", "message": message}) + "\n").encode())
        sys.exit(0)
    if sys.argv[1] == "--build":
        from _build import METADATA
        from sluice._host import release

        release.main(sys.argv[2:], METADATA)
        sys.exit(0)
    from sluice._host.main import main

    main(sys.argv[1:])
elif __name__ == "__mp_main__" and len(sys.argv) > 3:
    # A process that the plugin spawned with multiprocessing must resolve modules as its parent does.
    from pathlib import Path

    from sluice._host.imports import PluginFinder

    PluginFinder(Path(sys.argv[3])).install()
