# SPDX-License-Identifier: Apache-2.0
# Actions, table status and retention holds in real daemons, with a plugin that imitates a database mirror.
sluice_add_connector(ledger)
add_dependencies(test_helpers ledger)  # a job of tests/quick_tests needs it too
foreach(name actions backlog)
  sluice_python_test(Actions.${name} ${name}_test.py)
endforeach()
