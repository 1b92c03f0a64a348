# SPDX-License-Identifier: Apache-2.0
"""Scenarios that run a build and record its public names. Each module has `observe(facts)`."""
