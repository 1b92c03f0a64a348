# SPDX-License-Identifier: Apache-2.0
"""Finds the region as AWS's tools do."""
import configparser
import os
from pathlib import Path


def ambient_region() -> str:
    """Empty if neither the environment nor the profile has one."""
    if region := os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION"):
        return region
    profile = os.environ.get("AWS_PROFILE") or "default"
    config = configparser.RawConfigParser(strict=False)
    try:
        config.read(Path(os.environ.get("AWS_CONFIG_FILE") or "~/.aws/config").expanduser(), "utf-8-sig")
    except (configparser.Error, UnicodeError, RuntimeError):  # the file may belong to other programs
        return ""
    return config.get(f"profile {profile}", "region", fallback="") or config.get(profile, "region", fallback="")
