# SPDX-License-Identifier: Apache-2.0
"""Started by `sluice-plugin-host --python`. Running it from this directory makes the SDK beside it the one that plugins import."""
import json
import sys

if __name__ == "__main__":
    if sys.hexversion < 0x030B0000:
        print(json.dumps({"ok": False, "code": "plugin.no_interpreter", "message": sys.executable + " is Python " + sys.version.split()[0] + ", not 3.11 or later"}))
        sys.exit(0)
    from sluice._host.main import main

    main(sys.argv[1:])
