# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(hiredis libmosquitto)  # for queue_connectors_test
sluice_catalogue_test()
sluice_python_test(Nats.jobs jobs_test.py)
sluice_python_test(Nats.core core_test.py)
