# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS conformance faults post reported)
  sluice_python_test(Rabbitmq.${name} ${name}_test.py PYTHON ${CMAKE_CURRENT_SOURCE_DIR}/python.sh)
endforeach()
