# SPDX-License-Identifier: Apache-2.0
"""Runs a plugin for the daemon. Not part of the API."""
