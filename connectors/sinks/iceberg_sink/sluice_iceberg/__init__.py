# SPDX-License-Identifier: Apache-2.0
"""The parts of iceberg_sink. Only `codes`, `settings`, `names`, `memory` and `message` can be imported without pyiceberg."""
