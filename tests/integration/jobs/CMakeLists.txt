# SPDX-License-Identifier: Apache-2.0
sluice_python_test(JobFiles.syntax syntax_test.py)
sluice_python_test(JobFiles.edits edits_test.py)
sluice_python_test(JobFiles.ends ends_test.py)
sluice_python_test(JobFiles.side_by_side side_by_side_test.py)
sluice_python_test(JobFiles.same_name same_name_test.py)
sluice_python_test(JobFiles.first_start first_start_test.py)
sluice_python_test(JobFiles.foreign_rows foreign_rows_test.py)
