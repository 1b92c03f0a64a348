# SPDX-License-Identifier: Apache-2.0
# Actions, table status and retention holds in real daemons, with a plugin that imitates a database mirror.
sluice_add_connector(ledger)
foreach(name actions backlog)
  sluice_python_test(Actions.${name} ${name}_test.py)
  set_tests_properties(Actions.${name} PROPERTIES LABELS "integration" TIMEOUT 300)
endforeach()
