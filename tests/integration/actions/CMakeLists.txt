# SPDX-License-Identifier: Apache-2.0
# Actions, table status and retention holds in real daemons, with a plugin that imitates a database mirror.
sluice_add_connector(ledger)
sluice_only_in(test_helpers ledger ledger_objects)
foreach(name actions backlog)
  sluice_python_test(Actions.${name} ${name}_test.py)
endforeach()
