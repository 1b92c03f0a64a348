# SPDX-License-Identifier: Apache-2.0
sluice_python_test(JobFiles.syntax syntax_test.py)
sluice_python_test(JobFiles.edits edits_test.py)
