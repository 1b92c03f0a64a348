# SPDX-License-Identifier: Apache-2.0
"""How this sink takes part in a job. See docs/reference/job-declaration.md."""

JOB = """
[start]
plugin_config = { url = "http://127.0.0.1:8181", namespace = "shop", s3.region = "us-east-1" }

[[defaults]]
edition = 2
when = { mode = "cdc" }
plugin_config.follow_migrations = true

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
