# SPDX-License-Identifier: Apache-2.0
"""Prints the shell command that puts Meilisearch into the post's PATH."""
import shlex

from tests.support.catalogue_http import installed

if __name__ == "__main__":
    print(f"export PATH=$PATH:{shlex.quote(str(installed('meilisearch/bin', 'meilisearch')))}")
