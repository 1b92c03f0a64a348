# SPDX-License-Identifier: Apache-2.0
"""The seed of the random tests. scripts/test.sh fixes SLUICE_TEST_SEED, and CI's queue chooses new values."""
import os
import random


def default_seed() -> int:
    """Returns SLUICE_TEST_SEED, or a random seed if it is not set."""
    return int(os.environ.get("SLUICE_TEST_SEED") or random.getrandbits(28))


def choose_seed() -> int:
    """Prints and returns the default seed."""
    seed = default_seed()
    print(f"SLUICE_TEST_SEED={seed}", flush=True)
    return seed
