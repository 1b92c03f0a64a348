# SPDX-License-Identifier: Apache-2.0
"""A regular package, so that no installed package named `tests` can shadow this one."""
