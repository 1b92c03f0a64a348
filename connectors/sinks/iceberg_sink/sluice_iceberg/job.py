# SPDX-License-Identifier: Apache-2.0
"""How this sink takes part in a job. See docs/reference/job-declaration.md."""

JOB = """
[start]
plugin_config = { url = "http://127.0.0.1:8181", namespace = "shop" }

[[defaults]]
edition = 2
when = { mode = "cdc" }
plugin_config.follow_migrations = true

[[defaults]]
edition = 2
plugin_config.native_types = true

[[defaults]]
edition = 2
jobs_only = true
plugin_config.table = "{plain_name}"

[[defaults]]
edition = 3
when = { mode = "cdc" }
plugin_config.keep_existing_rows = true

[[defaults]]
edition = 3
plugin_config = { narrow_numbers = true, infer_types = true }

[accepts.objects]
wants = ["columns"]

[accepts.rows]
wants = ["columns"]
plugin_config = { mode = "upsert" }

# It cannot apply bulk changes.
[accepts.changes]
wants = ["mirror", "doubles"]
plugin_config = { mode = "cdc", follow_migrations = true }
"""
